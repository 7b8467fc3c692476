// The latest records of a topic, from the partitions that its table shows. They are polled, because a tail for each
// partition would use up the browser's few connections.
let latest = new Map();  // by a log's id: {next, rows}, where next is the first offset that was not fetched yet

function forgetLatest() {
  latest = new Map();
  at('latest').replaceChildren();
  at('latest-pause').setAttribute('aria-pressed', false);
  announce('latest-scope', 'Loading…');
}

// Gives the last `depth` records of a partition, and fetches only those that are new.
async function findLatestOf(log, depth, signal) {
  const known = latest.get(log.id), start = Math.max(log.first_offset, log.next_offset - depth);
  const fresh = !known || known.next > log.next_offset || known.depth !== depth;
  const from = fresh ? start : Math.max(known.next, start), rows = fresh ? [] : known.rows.filter(row => row.offset >= start);
  if (from < log.next_offset) {
    const {body} = await ask(`/v1/logs/${log.name}/records?from=${from}&limit=${log.next_offset - from}&id=${log.id}`, signal);
    for await (const some of lines(body))
      for (const row of some.map(line => rowOf(JSON.parse(line)))) rows.push({...row, made: item(row, log)});
  }
  return {next: log.next_offset, depth, rows};
}

function drawLatest() {
  const rows = [...latest.values()].flatMap(({rows}) => rows);
  const items = rows.sort((a, b) => Date.parse(b.time) - Date.parse(a.time) || b.offset - a.offset).map(row => row.made);
  showInOrder(at('latest'), items);
}

// Updates the list. Returns the pause until the next poll, if that must be longer than usual.
async function findLatest(signal) {
  const logs = partitionTable.shown, depth = Math.ceil(SHOWN / logs.length), found = new Map(), failures = [];
  const isPaused = () => at('latest-pause').ariaPressed === 'true';
  if (isPaused()) return;
  for (const log of logs) {
    try {
      found.set(log.id, await findLatestOf(log, depth, signal));
    } catch (error) {
      if (signal.reason?.name === 'AbortError') return;
      if ([401, 403].includes(error.status)) {
        failLatest(error);
        return REFUSED_MS;
      }
      failures.push(`Cannot read partition ${log.partition}. ${reasonOf(error)}`);
    }
  }
  if (isPaused() || signal.reason?.name === 'AbortError') return;
  latest = found;
  drawLatest();
  const which = logs.length < partitionTable.items.length ? `partitions ${ranges(logs.map(log => log.partition))}` : '';
  announce('latest-scope', failures[0] ?? (!at('latest').firstChild ? `No records${which && ' in ' + which}.`
    : partitionTable.items.length === 1 ? 'Newest first.'
    : `Newest first, up to ${depth} from each ${which ? 'of the ' + which : 'partition'}. ` +
      'Open a partition to search it or see older records.'));
}

function failLatest(error, message = reasonOf(error)) {
  if (error.status < 500) forgetLatest();
  announce('latest-scope', error.status === 403 ? lacks('read', 'records') : message);
}

at('latest-pause').addEventListener('click', ({target}) => { target.ariaPressed = target.ariaPressed !== 'true'; });
