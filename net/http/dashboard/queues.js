// The work queues of all logs, on the overview. Only the leader knows their workers, and it is asked log by log. So the
// page fetches those figures only for the rows that it shows, and cannot sort by them.
let queueActivity = new Map();  // by a log's name: its readers

function activityColumn({title, text}) {
  const find = ({log, reader}) => queueActivity.get(log)?.find(({name}) => name === reader);
  return {title, number: true, text: queue => find(queue) ? text(find(queue)) : '?'};
}

const queueTable = new Table({id: 'queues', thing: 'queue', length: 10, order: 1, columns: [
  {title: 'Name', key: queue => queue.name.toLowerCase(), text: queue => queue.name,
    link: queue => readerAddress(queue.log, queue.reader), more: queue => queue.paused && 'paused'},
  figureColumn('Lag', 'lag'),
  ...[oldestColumn(), figureColumn('Workers', 'workers'), figureColumn('In flight', 'in_flight')].map(activityColumn),
  {...figureColumn('Failing', 'failing'), alarm: true},
  figureColumn('Waiting', 'waiting'),
  {...figureColumn('Dead', 'dead'), alarm: true},
]});

async function findQueues(signal) {
  const answer = await askJson('/v1/queues', signal), found = new Map();
  const queues = answer.readers.map(row => ({...row, name: `${row.log}/${row.reader}`}));
  queueTable.total = () => count(queues.length, 'queue') + (withholds(answer, 'readers') ? ' that you may see' : '');
  queueTable.update(queues.sort((a, b) => a.name < b.name ? -1 : 1));
  at('queues').hidden = !queues.length;
  for (const log of new Set(queueTable.shown.map(queue => queue.log)))
    found.set(log, (await askJson(`/v1/logs/${log}/readers`, signal).catch(() => ({}))).readers);
  if (signal.reason?.name === 'AbortError') return;
  queueActivity = found;
  queueTable.draw();
  return Math.max(queues.length / LOGS_PER_MS, READERS_MS);
}

function watchQueues(signal) {
  queueActivity = new Map();
  queueTable.update([]);
  at('queues').hidden = true;
  if (logName === null && topicName === null) poll(signal, findQueues, error => queueTable.fail(error));
}
