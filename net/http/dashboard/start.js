// Restarts all polling when the page loads, and whenever the token, topic, log or search changes.
let life = new AbortController();

function start() {
  life.abort();
  life = new AbortController();
  [status, answered, old, silent, samples, earlier] = [null, 0, false, false, [], []];
  document.body.classList.remove('old', 'unknown');
  heard.clear();
  showLogin(false);
  logName = addressedLog();
  topicName = addressedTopic();
  document.body.dataset.view = addressedView();
  at('log-name').textContent = isLogName(logName ?? topicName ?? '') ? logName ?? topicName : '(invalid name)';
  at('keep').close();
  report('retained', true, '');
  announce('log-state', '');
  showLog({});
  miss('');
  tellAppend(true);
  badge('connecting', '');
  notice('', '');
  watch(life.signal);
  watchLogs(life.signal);
  watchQueues(life.signal);
  watchReaders(life.signal);
  watchTopic(life.signal);
  listRecords();
  openRecord();
  openSearch();
}

addEventListener('hashchange', () => {
  const view = addressedView(), same = view === document.body.dataset.view && view !== 'search';
  if (same && addressedLog() === logName && addressedTopic() === topicName) {
    if (topicName !== null) return openGroup();
    openReader();
    return openRecord();
  }
  at('offset').value = at('text').value = at('since').value = since = '';
  start();
  at({all: 'logs-title', search: 'find-title'}[view] ?? 'log-name').focus({preventScroll: true});
  if (view !== 'all' && !(view === 'search' && finished)) scrollTo(0, 0);
});
addEventListener('pagehide', () => {
  token = at('token').value = '';
  life.abort();
});
addEventListener('pageshow', event => {
  if (!event.persisted) return;
  loadToken();
  start();
});
loadToken();
start();
