// Everything begins anew with the page, with each token and with each log.
let life = new AbortController();

function start() {
  life.abort();
  life = new AbortController();
  [status, answered, old, silent, samples, looks] = [null, 0, false, false, [], []];
  document.body.classList.remove('old', 'unknown');
  heard.clear();
  logName = addressedLog();
  document.body.classList.toggle('one-log', logName !== null);
  at('log-name').textContent = isLogName(logName ?? '') ? logName : '(invalid name)';
  announce('log-state', '');
  showLog({});
  miss('');
  tellAppend(true);
  badge('connecting', '');
  notice('', '');
  watch(life.signal);
  watchLogs(life.signal);
  watchReaders(life.signal);
  listRecords();
  openRecord();
}

at('login').addEventListener('submit', event => event.preventDefault());
at('token').addEventListener('change', () => {
  token = at('token').value.trim();
  start();
});
addEventListener('hashchange', () => {
  if (addressedLog() === logName) return openRecord();
  at('offset').value = at('text').value = at('since').value = since = '';
  start();
  at(logName === null ? 'logs-title' : 'log-name').focus({preventScroll: true});
  if (logName !== null) scrollTo(0, 0);
});
addEventListener('pagehide', () => {
  token = at('token').value = '';
  life.abort();
});
addEventListener('pageshow', event => { if (event.persisted) start(); });
start();
