// One reader (#log=mail&reader=send): who works on it, the records that wait, and what an operator can do about them.
let readerName = null;  // null: none is open

const openedReader = () => readerTable.items.find(({name}) => name === readerName);
const readerPath = (name, rest) => logPath(`/readers/${encodeURIComponent(name)}${rest}`);

const WAITING_ROWS = 1000;  // of each list that the page asks for
const WHY = {retry: 'failed', release: 'put off', due: 'due time'};

const waitingTable = new Table({id: 'waiting', thing: 'waiting record', length: 10, order: 0, columns: [
  {title: 'Offset', key: row => row.offset, text: row => row.name, link: row => address(logName, row.offset)},
  {title: 'Attempts', number: true, key: row => row.attempts, text: row => numberWords.format(row.attempts)},
  {title: 'Next attempt', key: ({next}) => next ?? '', text: ({next}) => next ? dayAndClock(new Date(next)) : 'running'},
  {title: 'Why', key: row => WHY[row.why], text: row => WHY[row.why]},
  {title: 'Reason', key: row => row.reason, text: row => oneLine(row.reason) || '–'},
  {title: 'Wake', text: () => 'Wake', label: row => `Wake record ${row.name}`, act: wakeRecord},
  {title: 'Skip', text: () => 'Skip', label: row => `Skip record ${row.name}`, act: skipRecord},
]});

function holderNames(holders) {
  const named = 8;  // the others are counted
  const names = [...new Set(holders.map(({worker, pid, member}) => `${worker}${pid ? ` (pid ${pid})` : ''} on ${member}`))];
  return list(names.length > named ? [...names.slice(0, named), `${names.length - named} more`] : names) || 'nobody';
}

// Shows what the list of readers knows of the one that is open.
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

// The first records of both lists, so that many scheduled records do not hide the few that fail.
async function findWaiting({name, failing, waiting}, signal) {
  const find = async list => (await askJson(readerPath(name, `/${list}?limit=${WAITING_ROWS}`), signal))[list];
  const rows = [...failing === 0 ? [] : await find('failing'), ...waiting > failing ? await find('waiting') : []];
  return [...new Map(rows.map(row => [row.offset, {why: 'retry', ...row, name: String(row.offset)}])).values()]
    .sort((a, b) => a.offset - b.offset);
}

function waitingWords({failing, waiting}, listed) {
  const words = [failing > 0 && `${figure(failing)} failing`, waiting > failing && `${figure(waiting - failing)} scheduled`];
  return (list(words.filter(Boolean)) || 'none') +
    (listed >= WAITING_ROWS && listed < waiting ? `. The table has ${figure(listed)}; clog reader waiting lists all` : '');
}

async function findDetails(signal) {
  const name = readerName, reader = openedReader();
  if (!reader) return;
  try {
    const {holders} = await askJson(readerPath(name, '/holders'), signal);
    const {attempts, dead_letter: log} = await askJson(readerPath(name, '/delivery'), signal);
    const waiting = await findWaiting(reader, signal);
    if (name !== readerName) return;
    announce('reader-holders', holderNames(holders));
    announce('reader-dead', !attempts ? 'no dead-letter log' : log ? `${figure(reader.dead)} waiting in`
      : 'in a log that you may not see');
    announce('reader-dead-log', log);
    at('reader-dead-log').href = address(log);
    at('reader-dead-log').hidden = !log;
    announce('reader-waiting', waitingWords(reader, waiting.length));
    waitingTable.update(waiting);
  } catch (error) {
    if (name === readerName && signal.reason?.name !== 'AbortError') waitingTable.fail(error);
  }
}

function chooseReader(name) {
  readerName = name;
  waitingTable.page = 0;
  waitingTable.update([], 'Loading…');
  at('reader-holders').textContent = at('reader-waiting').textContent = at('reader-dead').textContent = '…';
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
  findDetails(AbortSignal.any([life.signal, AbortSignal.timeout(15000)]));
}

// Asks for a change to the open reader.
async function act({rest, ...request}) {
  const name = readerName, {signal} = life;
  await change({path: readerPath(name, rest), ...request},
    (...told) => !signal.aborted && name === readerName && report('acted', ...told));
  if (!signal.aborted) await findReaders(AbortSignal.any([signal, AbortSignal.timeout(15000)])).catch(() => {});
}

async function skipRecord({name: offset}) {
  if (!await confirmed(`Skip record ${offset}?`,
    `Reader ${readerName} gives it up for good. It stays in the log, and does not become a dead letter.`, 'Skip')) return;
  await act({method: 'POST', rest: '/skip', json: Number(offset), doing: 'Skipping…',
    done: () => `Record ${offset} was skipped.`, failed: `Record ${offset} was not skipped.`});
  if (document.activeElement === document.body) at('reader-title').focus();  // its button has gone
}

function wakeRecord({name: offset}) {
  act({method: 'POST', rest: '/wake', json: Number(offset), doing: 'Waking…', failed: `Record ${offset} was not woken.`,
    done: ({woken}) => `Record ${offset} ${woken ? 'is due now' : 'was not waiting'}.`});
}

function redriven({sent, foreign, unlabelled, damaged, outdated}) {
  const left = [[foreign, 'of other readers'], [unlabelled, 'without the name of a reader'], [damaged, 'that cannot be read'],
    [outdated, 'whose key has changed since']]
    .filter(([number]) => number > 0).map(([number, words]) => `${numberWords.format(number)} ${words}`);
  return `Sent ${count(sent, 'dead letter')} back.` + (left.length ? ` Left ${list(left)}.` : '');
}

at('reader-pause').addEventListener('click', () => {
  const on = !openedReader().paused, word = on ? 'paused' : 'resumed';
  act({method: 'PUT', rest: '/paused', json: on, doing: on ? 'Pausing…' : 'Resuming…',
    done: () => `The reader was ${word}.` + (on ? ' Workers finish the records that they have.' : ''),
    failed: `The reader was not ${word}.`});
});
at('reader-redrive').addEventListener('click', async () => {
  if (openedReader().dead === 0 || !await confirmed(`Redrive the dead letters of ${readerName}?`,
    `They are appended to ${logName} again, where every reader of that log gets them. This cannot be undone.`, 'Redrive')) return;
  act({method: 'POST', rest: '/redrive', json: {}, doing: 'Sending the dead letters back…', done: redriven,
    failed: 'The redrive was refused.'});
});
at('reader-wake').addEventListener('click', async () => {
  if (openedReader().failing === 0 || !await confirmed(`Wake the failed records of ${readerName}?`,
    'They go to workers now, and each that fails again uses up an attempt. Scheduled records keep their times.', 'Wake')) return;
  act({method: 'POST', rest: '/wake', json: 'all', doing: 'Waking…', failed: 'The records were not woken.',
    done: ({woken}) => `Woke ${count(woken, 'failed record')}.`});
});
at('reader-close').addEventListener('click', () => {
  history.pushState(null, '', address(logName, inAddress('offset')));
  chooseReader(null);
  at('readers-title').focus();
});
