// One reader (#log=mail&reader=send): who works on it, the jobs that run or wait, and what an operator can do about them.
let readerName = null;  // null: none is open

const openedReader = () => readerTable.items.find(({name}) => name === readerName);
const readerPath = (name, rest) => logPath(`/readers/${encodeURIComponent(name)}${rest}`);

const WAITING_ROWS = 1000;  // the most rows that the page fetches of each list of jobs
const WHY = {retry: 'failed', release: 'postponed', due: 'scheduled'};

const holderName = ({worker, pid, member}) => `${worker}${pid ? ` (pid ${pid})` : ''} on ${member}`;

const runningTable = new JobTable({id: 'running', thing: 'running job', columns: [
  figureColumn('Attempt', 'attempt'),
  {title: 'Since', key: row => row.since, text: row => dayAndClock(new Date(row.since))},
  {title: 'Worker', key: holderName, text: holderName},
]});

const waitingTable = new JobTable({id: 'waiting', thing: 'waiting job', columns: [
  {title: 'Attempts', number: true, key: row => row.attempts, text: row => numberWords.format(row.attempts)},
  {title: 'Next attempt', key: ({next}) => next ?? '', text: ({next}) => next ? dayAndClock(new Date(next)) : 'running'},
  {title: 'Status', key: row => WHY[row.why] ?? '', text: row => WHY[row.why] ?? '?'},
  {title: 'Reason', key: row => row.reason, text: row => oneLine(row.reason) || '–'},
  {title: 'Wake', text: () => 'Wake', label: row => `Wake job ${row.name}`, act: wakeRecord},
  {title: 'Skip', text: () => 'Skip', label: row => `Skip job ${row.name}`, act: skipRecord},
]});

function holderNames(holders) {
  const named = 8;  // the others are counted
  const names = [...new Set(holders.map(holderName))];
  return list(names.length > named ? [...names.slice(0, named), `${names.length - named} more`] : names) || 'none';
}

// Draws the open reader from its row in the list of readers.
function drawReader() {
  const reader = openedReader();
  at('reader').hidden = readerName === null;
  announce('reader-title', `Reader ${oneLine(readerName ?? '')}`);
  at('reader-details').hidden = at('reader-pause').hidden = at('reader-redrive').hidden = at('reader-wake').hidden = !reader;
  announce('reader-state', reader ? (reader.paused ? 'paused' : '') : readerTable.message ? '' : 'does not exist');
  if (!reader) return;
  announce('reader-pause', reader.paused ? 'Resume reader' : 'Pause reader');
  at('reader-redrive').setAttribute('aria-disabled', reader.dead === 0);
  at('reader-wake').setAttribute('aria-disabled', reader.failing === 0);
}

// The first waiting jobs. If there are more, the first failing ones are added, so that many scheduled jobs do not hide
// the few that fail. Only the list `waiting` says why a job waits: one that has failed may have been postponed since.
async function findWaiting({name, failing}, signal) {
  const find = (list, query) => askJson(readerPath(name, `/${list}?${query}`), signal);
  const {waiting, next_offset: from} = await find('waiting', `limit=${WAITING_ROWS}`);
  if (from !== undefined && failing !== 0) {
    const {failing: later} = await find('failing', `from=${from}&limit=${WAITING_ROWS}`);
    const {waiting: near} = later.length ? await find('waiting', `from=${later[0].offset}`) : {waiting: []};
    const causes = new Map(near.map(row => [row.offset, row.why]));
    waiting.push(...later.map(row => ({...row, why: causes.get(row.offset)})));
  }
  return {rows: waiting, whole: from === undefined};
}

// "2 failed and 1 postponed", by the table's own rows if it has them all.
function waitingWords({failing, waiting}, {rows, whole}) {
  const counts = !whole ? [[failing, 'failing'], [waiting - failing, 'scheduled or postponed']]
    : Object.entries(WHY).map(([why, word]) => [rows.filter(row => row.why === why).length, word]);
  return (list(counts.filter(([number]) => number > 0).map(([number, word]) => `${figure(number)} ${word}`)) || 'none') +
    (rows.length < waiting && !whole ? `. The table shows ${figure(rows.length)}; 'clog reader waiting' lists them all` : '');
}

// Formats delivery settings as in the mount's file `delivery`, but without the dead-letter log, which is shown apart.
function deliveryWords({in_flight, timeout_ms, retry_ms, retry_most_ms, delay_ms, attempts}) {
  const time = ms => ms && exactTime(ms / 1000);
  const retry = [...new Set([retry_ms, retry_most_ms])].filter(Boolean).map(time).join('..');
  return Object.entries({in_flight, timeout: time(timeout_ms), retry, delay: time(delay_ms), attempts})
    .filter(([, value]) => value).map(entry => entry.join('=')).join(' ');
}

async function findDetails(signal) {
  const name = readerName, reader = openedReader();
  if (!reader) return forgetOutcomes();
  try {
    const counts = await askJson(readerPath(name, '/outcomes'), signal).catch(() => ({}));
    if (name !== readerName || signal.reason?.name === 'AbortError') return;
    keepOutcomes(counts);
    const {holders} = await askJson(readerPath(name, '/holders'), signal);
    const delivery = await askJson(readerPath(name, '/delivery'), signal), {attempts, dead_letter: log} = delivery;
    const waiting = await findWaiting(reader, signal);
    if (name !== readerName) return;
    announce('reader-delivery', deliveryWords(delivery));
    announce('reader-holders', holderNames(holders));
    announce('reader-dead', !attempts ? 'no dead-letter log' : log ? `${figure(reader.dead)} in`
      : 'in a log you cannot access');
    announce('reader-dead-log', log);
    at('reader-dead-log').href = address(log);
    at('reader-dead-log').hidden = !log;
    announce('reader-waiting', waitingWords(reader, waiting));
    runningTable.show(holders.filter(({attempt}) => attempt > 0));  // the others hold the whole reader
    waitingTable.show(waiting.rows);
  } catch (error) {
    if (name !== readerName || signal.reason?.name === 'AbortError') return;
    for (const table of [runningTable, waitingTable]) table.fail(error, error.status === 403 ? lacks('read', 'jobs') : undefined);
  }
}

function chooseReader(name) {
  readerName = name;
  for (const table of [runningTable, waitingTable]) {
    table.page = 0;
    table.update([], 'Loading…');
  }
  forgetOutcomes();
  for (const id of ['holders', 'waiting', 'dead', 'delivery']) announce('reader-' + id, '…');
  at('reader-dead-log').hidden = true;
  at('confirm').close();
  report('acted', true, '');
  drawReader();
}

// A reader stays open while the address goes on to one of its records.
function openReader() {
  if (inAddress('reader') === undefined) return;
  chooseReader(inAddress('reader'));
  at('reader-title').focus();
  findDetails(shortly());
}

// Asks for a change to the open reader.
async function act({rest, ...request}) {
  const name = readerName, {signal} = life;
  await change({path: readerPath(name, rest), ...request},
    (...told) => !signal.aborted && name === readerName && report('acted', ...told));
  if (!signal.aborted) await findReaders(shortly()).catch(() => {});
}

async function skipRecord({name: offset}) {
  if (!await confirmed(`Skip job ${offset}?`,
    `The reader ${readerName} will not deliver it again. It will stay in the log and will not become a dead letter.`,
    'Skip')) return;
  await act({method: 'POST', rest: '/skip', json: Number(offset), doing: 'Skipping…',
    done: () => `Job ${offset} was skipped.`, failed: `Job ${offset} was not skipped.`});
  if (document.activeElement === document.body) at('reader-title').focus();  // its button has gone
}

function wakeRecord({name: offset}) {
  act({method: 'POST', rest: '/wake', json: Number(offset), doing: 'Waking…', failed: `Job ${offset} was not woken.`,
    done: ({woken}) => `Job ${offset} ${woken ? 'is due now' : 'was not waiting'}.`});
}

function redriven({sent, foreign, unlabelled, damaged, outdated}) {
  const left = [[foreign, 'from other readers'], [unlabelled, 'of unknown origin'], [damaged, 'that cannot be read'],
    [outdated, 'whose key has since changed']]
    .filter(([number]) => number > 0).map(([number, words]) => `${numberWords.format(number)} ${words}`);
  return `Sent ${count(sent, 'dead letter')} back.` + (left.length ? ` Not sent: ${list(left)}.` : '');
}

at('reader-pause').addEventListener('click', () => {
  const on = !openedReader().paused, word = on ? 'paused' : 'resumed';
  act({method: 'PUT', rest: '/paused', json: on, doing: on ? 'Pausing…' : 'Resuming…',
    done: () => `The reader was ${word}.` + (on ? ' Workers will finish their current jobs.' : ''),
    failed: `The reader was not ${word}.`});
});
at('reader-redrive').addEventListener('click', async () => {
  if (openedReader().dead === 0 || !await confirmed(`Redrive the dead letters of ${readerName}?`,
    `They will be appended to ${logName} again, and every reader of that log will receive them. This cannot be undone.`,
    'Redrive')) return;
  act({method: 'POST', rest: '/redrive', json: {}, doing: 'Sending the dead letters back…', done: redriven,
    failed: 'Cannot redrive the dead letters.'});
});
at('reader-wake').addEventListener('click', async () => {
  if (openedReader().failing === 0 || !await confirmed(`Wake the failed jobs of ${readerName}?`,
    'They will be retried now, and each new failure uses up an attempt. Scheduled and postponed jobs keep waiting.',
    'Wake')) return;
  act({method: 'POST', rest: '/wake', json: 'all', doing: 'Waking…', failed: 'The jobs were not woken.',
    done: ({woken}) => `Woke ${count(woken, 'failed job')}.`});
});
at('reader-close').addEventListener('click', () => {
  history.pushState(null, '', address(logName, inAddress('offset')));
  chooseReader(null);
  at('readers-title').focus();
});
