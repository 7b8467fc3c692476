// Every log that the user may see. Rates are the differences between listings.
const LOGS_PER_MS = 2;  // that the member is asked to list: 10,000 logs every 5 s, up to 2,000 every second
let listings = [];      // of the last RECENT_MS: {ticks, ends}, with the next offsets by the logs' ids
let totalRate = null;   // records a second in all logs, between the last two listings; null: not known

const lagOf = log => log.readers?.max_lag ?? -1;
const logTable = new Table({id: 'logs', thing: 'log', length: 15, order: 1, columns: [
  {title: 'Name', key: log => log.name.toLowerCase(), text: log => log.name, link: log => address(log.name)},
  // Until there are rates, the longest logs come first.
  {title: 'Records/s', number: true, key: log => log.rate ?? -1 / (log.next_offset + 1),
    text: log => log.rate === null ? '–' : short(Math.ceil(10 * log.rate) / 10)},
  {title: 'Size', number: true, key: log => log.bytes, text: log => size(log.bytes)},
  // By age, then by size; no limit is the longest.
  {title: 'Retention', number: true, text: log => retention(log.retention),
    key: ({retention: {seconds, bytes}}) => (BigInt(seconds || 2 ** 64) << 65n) + BigInt(bytes || 2 ** 64)},
  {title: 'Worst lag', number: true, key: lagOf, text: log => log.readers ? numberWords.format(lagOf(log)) : '–'},
  {title: 'Slowest reader', text: log => lagOf(log) > 0 ? log.readers.slowest : '–'},
]});

// Records a second since an earlier listing; null where that does not have the log.
function rateSince(before, log, ticks) {
  const end = before?.ends.get(log.id);
  return end === undefined ? null : 1000 * Math.max(log.next_offset - end, 0) / (ticks - before.ticks);
}

function measureLogs(logs) {
  const ticks = performance.now(), last = listings.at(-1);
  const recent = listings.filter(listing => ticks - listing.ticks < RECENT_MS);
  for (const log of logs) log.rate = rateSince(recent[0], log, ticks) ?? rateSince(last, log, ticks);
  totalRate = last ? logs.reduce((sum, log) => sum + rateSince(last, log, ticks), 0) : null;
  listings = [...recent, {ticks, ends: new Map(logs.map(log => [log.id, log.next_offset]))}];
}

function showTotals(logs) {
  const worst = logs.reduce((a, b) => lagOf(b) > lagOf(a) ? b : a, {}), lag = lagOf(worst), known = logs.length > 0;
  at('all-logs').textContent = known ? numberWords.format(logs.length) : '–';
  at('all-bytes').textContent = known ? size(logs.reduce((sum, log) => sum + log.bytes, 0)) + ' kept' : '';
  at('all-lag').textContent = lag < 0 ? '–' : numberWords.format(lag);
  at('all-slowest').textContent = lag > 0 ? `${worst.readers.slowest} in ${worst.name}`
    : lag === 0 ? 'all readers are up to date' : known ? 'no readers' : '';
}

function watchLogs(signal) {
  [listings, totalRate] = [[], null];
  logTable.update([], 'Loading…');
  showTotals([]);
  if (logName !== null) return;
  poll(signal, async limit => {
    const {logs} = await askJson('/v1/logs', limit);
    measureLogs(logs);
    logTable.update(logs);
    showTotals(logs);
    return totalRate === null ? 500 : Math.max(logs.length / LOGS_PER_MS, 1000);
  }, error => {
    [listings, totalRate] = [[], null];
    logTable.fail(error, {401: 'The logs appear once you have entered a token.',
      403: 'You have no right on any log.'}[error.status]);
    showTotals(logTable.items);
  });
}

at('log-filter').addEventListener('input', () => {
  logTable.wanted = at('log-filter').value.trim().toLowerCase();
  logTable.turn(0);
});
// Enter opens the log of that name, or else the first that is shown.
at('log-search').addEventListener('submit', event => {
  event.preventDefault();
  const log = logTable.items.find(({name}) => name === at('log-filter').value.trim()) ?? logTable.shown[0];
  if (log) location.hash = address(log.name);
});
