// Everything begins anew with the page, with each token and with each log.
let life = new AbortController();

function start() {
  life.abort();
  life = new AbortController();
  [status, answered, old, silent, samples, looks] = [null, 0, false, false, [], []];
  document.body.classList.remove('old', 'unknown');
  heard.clear();
  logName = addressedLog();
  at('log-name').textContent = isLogName(logName) ? logName : '(invalid name)';
  announce('log-state', '');
  showLog({});
  clearRecords();
  miss('');
  if (at('logs').open) listLogs();
  badge('connecting', '');
  notice('', '');
  watch(life.signal);
  tail(life.signal);
  openRecord();
}

at('token').addEventListener('change', () => {
  token = at('token').value.trim();
  start();
});
addEventListener('hashchange', () => {
  if (addressedLog() === logName) return openRecord();
  at('offset').value = '';
  start();
});
addEventListener('pagehide', () => {
  token = at('token').value = '';
  life.abort();
});
addEventListener('pageshow', event => { if (event.persisted) start(); });
start();
