// Polls the member every second, and reports silence within two seconds. A request that outlasts its `patience` counts
// as silence, though the page still waits for it. A slow member gets more patience, and the next poll comes sooner.
const NOTICE_MS = 1800;    // from the start of one poll until silence is reported for the next
const PATIENCE_MS = 800;   // the shortest wait for an answer before silence is reported
const PATIENCE_PARTS = 3;  // the wait is counted in ticks, so a suspended page or computer does not use it up
const HOPELESS_MS = 4000;  // a request is abandoned after this long, and sent again on another connection
const REFUSED_MS = 5000;   // the pause after a refusal, because the member logs an event for each one
let status = null;   // null: not known yet
let answered = 0;    // when the member last answered, in ms since 1970
let old = false;     // the figures are stale, because the member is silent or refuses the requests
let silent = false;

function badge(word, kind) {
  announce('health', word);
  at('health').className = 'badge ' + kind;
  document.title = (kind === 'good' ? '' : word + ' – ') + 'clog' + (status?.name ? ' ' + status.name : '');
}

function notice(text, kind) {
  announce('notice', text);
  at('notice').className = 'card ' + kind;
  at('notice').hidden = !text;
}

// Marks the page's figures as stale, with `word` in the badge and `text` as the reason.
function outdate(word, text) {
  const fresh = !old;
  old = true;
  badge(word, 'bad');
  notice(text, 'bad');
  document.body.classList.add(status ? 'old' : 'unknown');
  at('asof').textContent = status ? 'as of ' + clock(answered) : '';
  drawAll(fresh);
}

function silence() {
  if (!silent) interrupt();
  silent = true;
  outdate('no response', status ? `${status.name ?? 'The member'} has not responded since ${clock(answered)} on ` +
    `${dayWords.format(answered)}. The figures below are from that time.` : 'The member is not responding.');
}

function refuse(error) {
  silent = false;
  const text = error.status === 403 ? lacks('observe', "the cluster's status") : error.message;
  showLogin(error.status === 401);
  outdate({401: token ? 'token rejected' : 'token required', 403: 'limited access'}[error.status] ?? 'unavailable',
    text + (status ? ` The figures below are from ${clock(answered)}.` : ''));
}

// Replaces a 503 error with the reason from /readyz, which needs no token.
async function explain(error, signal) {
  if (error.status !== 503) return error;
  const answer = await fetch('/readyz', {signal, cache: 'no-store'}).catch(() => null);
  return answer?.status === 503 ? refusal(answer) : error;
}

function show([now, told, metrics, fresh]) {
  const back = old;
  old = silent = false;
  answered = Date.now();
  keepSamples(fresh, status?.started !== now.started);
  status = now;
  showLogin(false);
  showStatus(now);
  showDisk(metrics);
  showMembers(told, metrics);
  linkNeighbours();
  const [word, kind, text] = judge(now, told.members);
  badge(word, kind);
  notice(sentence(text), kind);
  document.body.classList.remove('old', 'unknown');
  at('asof').textContent = '';
  drawAll(back);
  if (back && !at('missing').hidden) openRecord();
}

// Fetches all figures. The status goes first and alone, so that a refused user causes only one audit event.
async function look(signal) {
  const now = await askJson('/v1/status', signal);
  const [log, ...rest] = await Promise.all([
    logFigures(signal),
    findMembers(signal),
    ask('/metrics', signal).then(answer => answer.text()).catch(() => ''),
    findSamples(signal),
  ]);
  return [{...now, ...log}, ...rest];
}

// Calls silence() after `patience` ms. Returns a function that cancels that.
function expect(patience) {
  let parts = 0;
  const timer = setInterval(() => { if (++parts === PATIENCE_PARTS) silence(); }, patience / PATIENCE_PARTS);
  return () => clearInterval(timer);
}

async function watch(signal) {
  let patience = 2 * PATIENCE_MS;  // a first answer may need a connection
  let missed = 0;                  // requests in a row that were given up
  while (!signal.aborted) {
    const asked = performance.now(), passed = () => performance.now() - asked;
    const done = expect(patience), limit = AbortSignal.any([signal, AbortSignal.timeout(HOPELESS_MS)]);
    let pause = NOTICE_MS - PATIENCE_MS;
    try {
      const found = await look(limit);
      if (signal.aborted) return done();
      show(found);
      // Over a slow line, or from a busy member, answers are late and not missing.
      patience = Math.min(Math.max(PATIENCE_MS, 2 * passed(), .8 * patience), NOTICE_MS);
      pause = NOTICE_MS - patience;
      missed = 0;
    } catch (error) {
      const reason = error instanceof Refusal && await explain(error, limit);
      if (signal.aborted) return done();
      if (reason) refuse(reason);
      else if (error.name !== 'TimeoutError' || ++missed > 1) silence();  // one timeout may be the page's own pause
      if ([401, 403].includes(error.status)) pause = REFUSED_MS;
    }
    done();
    await wait(Math.max(pause - passed(), 0), signal);
  }
}
