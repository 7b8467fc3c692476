// Which log the page shows: its address says so (#log=orders). The member searches the names, since there may be
// thousands.
const DEFAULT_LOG = 'log';
const LISTED = 50;  // logs in the selector
let logName = DEFAULT_LOG;
let listing = new AbortController();

const inAddress = key => new URLSearchParams(location.hash.slice(1)).get(key) ?? undefined;
const addressedLog = () => inAddress('log') || DEFAULT_LOG;
const isLogName = name => /^[\w-][\w.-]{0,62}$/.test(name);

// The page's address for a log, and for a record in it.
function address(name, offset) {
  const parts = new URLSearchParams(name === DEFAULT_LOG ? {} : {log: name});
  if (offset !== undefined) parts.set('offset', offset);
  return '#' + parts;
}

// The path of something in the log that is shown. A browser would resolve a name such as ".." to another log's path.
function logPath(rest) {
  if (!isLogName(logName)) throw new Refusal(400, 'EINVAL', 'This is not the name of a log.');
  return (logName === DEFAULT_LOG ? '/v1' : '/v1/logs/' + logName) + rest;
}

async function findLogs(prefix, limit, signal) {
  if (prefix && !isLogName(prefix)) return {count: 0, logs: []};
  return (await ask(`/v1/logs?prefix=${prefix}&limit=${limit}`, signal)).json();
}

// The figures that replace the default log's in the status; undefined where the log is missing or may not be seen.
// They come from the listing, which never waits for a leader.
async function logFigures(signal) {
  if (logName === DEFAULT_LOG) return {};
  const {logs} = await findLogs(logName, 1, signal);
  const {id, first_offset, next_offset, bytes} = logs.find(({name}) => name === logName) ?? {};
  return {log_id: id, first_offset, next_offset, bytes};
}

function logItem(log) {
  const [made, link, name, kept] = ['li', 'a', 'span', 'span'].map(tag => document.createElement(tag));
  link.href = address(log.name);
  if (log.name === logName) link.setAttribute('aria-current', 'true');
  name.textContent = log.name;
  kept.className = 'soft';
  if ('bytes' in log) kept.textContent = `${count(log.next_offset - log.first_offset, 'record')}, ${size(log.bytes)}`;
  link.append(name, ' ', kept);
  made.append(link);
  return made;
}

// False where a later search has replaced this one.
async function listLogs() {
  listing.abort();
  listing = new AbortController();
  const {signal} = listing, limit = AbortSignal.any([signal, AbortSignal.timeout(HOPELESS_MS)]);
  let logs = [], text;
  try {
    const found = await findLogs(at('log-prefix').value.trim(), LISTED, limit), all = count(found.count, 'log');
    logs = found.logs;
    text = logs.length < found.count ? `The first ${logs.length} of ${all}. Type to narrow them down.` : all;
  } catch (error) {
    text = error instanceof Refusal ? error.message : 'There is no answer.';
  }
  if (signal.aborted) return false;
  at('log-list').replaceChildren(...logs.map(logItem));
  announce('log-count', text);
  return true;
}

function closeLogs() {
  at('logs').open = false;
  at('log-prefix').value = '';
  at('logs').firstElementChild.focus();
}

at('logs').addEventListener('toggle', () => {
  if (!at('logs').open) return;
  at('log-prefix').focus();
  listLogs();
});
at('logs').addEventListener('keydown', event => { if (event.key === 'Escape') closeLogs(); });
at('log-prefix').addEventListener('input', listLogs);
at('log-list').addEventListener('click', event => { if (event.target.closest('a')) closeLogs(); });
at('log-search').addEventListener('submit', async event => {
  event.preventDefault();
  if (await listLogs()) at('log-list').querySelector('a')?.click();
});
