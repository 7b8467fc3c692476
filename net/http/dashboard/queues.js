// The work queues, and which of them have jobs but no worker. Only the leader knows their workers, and it is asked log by
// log. So the page fetches those figures for the rows that it shows and for a few more each time, and cannot sort by them.
const QUEUE_LOGS_MAX = 20;      // logs with jobs, besides those that are shown, whose workers one poll fetches
let queueActivity = new Map();  // by a log's name: its readers. The log that was fetched longest ago comes first
let unattended = new Map();     // by a topic's name: its queues that have jobs and no worker, as {log, reader}

const activityOf = ({log, reader}) => queueActivity.get(log)?.find(({name}) => name === reader);
const unattendedOf = topic => unattended.get(topic) ?? [];
const workerWarning = (log, reader) =>
  unattendedOf(topicOf(log)).some(queue => queue.log === log && queue.reader === reader) && NO_WORKER;

function activityColumn({title, text}) {
  return {title, number: true, text: queue => activityOf(queue) ? text(activityOf(queue)) : '?'};
}

const queueTable = new Table({id: 'queues', thing: 'queue', length: 10, order: 1, columns: [
  {title: 'Name', key: queue => queue.name.toLowerCase(), text: queue => queue.name,
    link: queue => readerAddress(queue.log, queue.reader), more: queue => queue.paused && 'paused',
    warning: queue => workerWarning(queue.log, queue.reader)},
  figureColumn('Lag', 'lag'),
  ...[oldestColumn(), figureColumn('Workers', 'workers'), figureColumn('In flight', 'in_flight')].map(activityColumn),
  {...figureColumn('Failing', 'failing'), alarm: true},
  figureColumn('Waiting', 'waiting'),
  {...figureColumn('Dead', 'dead'), alarm: true},
]});

// A worker in a shell's loop is away between two jobs. So a queue counts only if it also had no worker the time before,
// and has not moved since. A paused queue is a problem of its own.
async function findActivity(log, signal) {
  const before = queueActivity.get(log);
  const {readers} = await askJson(`/v1/logs/${log}/readers`, signal).catch(() => ({}));
  if (signal.reason?.name === 'AbortError') return;
  for (const reader of readers ?? []) {
    const last = before?.find(({name}) => name === reader.name);
    reader.alone = reader.workers === 0 && reader.lag > 0 && !reader.paused;
    reader.unattended = reader.alone && last?.alone && last.offset === reader.offset;
  }
  queueActivity.delete(log);
  queueActivity.set(log, readers);
}

async function findQueues(signal) {
  const answer = await askJson('/v1/queues', signal), all = document.body.dataset.view === 'all';
  const queues = answer.readers.filter(({log}) => all || log === (logName ?? topicName) || topicOf(log) === topicName)
    .map(row => ({...row, name: `${row.log}/${row.reader}`}));
  queueTable.update(queues.sort((a, b) => a.name < b.name ? -1 : 1));
  at('queues').hidden = !queues.length;
  const shown = new Set(all ? queueTable.shown.map(queue => queue.log) : []);
  const busy = new Set(queues.filter(queue => queue.lag > 0 && !shown.has(queue.log)).map(queue => queue.log));
  queueActivity = new Map([...queueActivity].filter(([log]) => shown.has(log) || busy.has(log)));
  const unseen = [...busy].filter(log => !queueActivity.has(log));
  const due = [...unseen, ...queueActivity.keys()].filter(log => busy.has(log));
  for (const log of [...shown, ...due.slice(0, QUEUE_LOGS_MAX)]) if (!signal.aborted) await findActivity(log, signal);
  if (signal.reason?.name === 'AbortError') return;
  const alone = queues.filter(queue => queue.lag > 0 && activityOf(queue)?.unattended);
  unattended = new Map();
  for (const queue of alone) unattended.set(topicOf(queue.log), [...unattendedOf(topicOf(queue.log)), queue]);
  queueTable.total = () => count(queues.length, 'queue') + (withholds(answer, 'readers') ? ' that you may see' : '') +
    (alone.length ? `; ${figure(alone.length)} with jobs and no worker` : '');
  queueTable.draw();
  return Math.max(answer.readers.length / LOGS_PER_MS, READERS_MS);
}

function watchQueues(signal) {
  queueActivity = new Map();
  unattended = new Map();
  queueTable.update([]);
  at('queues').hidden = true;
  if (document.body.dataset.view !== 'search') poll(signal, findQueues, error => queueTable.fail(error));
}
