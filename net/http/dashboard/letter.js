// One dead letter: whether it still waits, and the buttons that retry or discard it.
const TRACKER = 'clog.redrive';  // the reader of a dead-letter log that marks the letters which were dealt with
let settled = null;              // {offset, ranges} of that reader; null: not known

const isSettled = offset => offset < settled.offset || settled.ranges.some(({first, last}) => first <= offset && offset <= last);

// Shows the state in the notes of letterNote, and the buttons if the open record is a letter that waits.
function markLetters(root = document) {
  for (const mark of root.querySelectorAll('.letter strong')) {
    const gone = settled !== null && isSettled(Number(mark.dataset.offset));
    mark.className = gone ? 'soft' : 'bad';
    mark.textContent = gone ? 'retried or discarded' : 'dead letter';
  }
  if (root === document) at('letter-actions').hidden = !record?.letter || (settled !== null && isSettled(record.offset));
}

async function findSettled(signal) {
  if (!letterLogs.has(logName) && !document.querySelector('.letter')) return;
  try {
    settled = await askJson(readerPath(TRACKER, '/handled'), signal);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    // Without that reader nothing has gone back yet. An older member, or one that refuses, does not say.
    settled = error.refusal === 'NO_SUCH_READER' ? {offset: 0, ranges: []} : null;
  }
  markLetters();
}

async function settle(request) {
  const {offset} = record, {signal} = life;
  await change(request, (...told) => !signal.aborted && record?.offset === offset && report('letter-acted', ...told));
  if (signal.aborted) return;
  await findSettled(shortly()).catch(() => {});
  if (at('letter-actions').hidden) at('record-title').focus();  // its button has gone
}

at('letter-retry').addEventListener('click', async () => {
  const {offset, letter: {log, reader}} = record;
  if (!await confirmed(`Retry dead letter ${offset}?`,
    `It will be appended to ${log} again, and every reader of that log will receive it. This cannot be undone.`,
    'Retry')) return;
  settle({method: 'POST', path: `/v1/logs/${encodeURIComponent(log)}/readers/${encodeURIComponent(reader)}/redrive`,
    json: {first: Number(offset), last: Number(offset), dead_letter: logName}, doing: 'Sending it back…', done: redriven,
    failed: `Dead letter ${offset} was not sent back.`});
});
at('letter-discard').addEventListener('click', async () => {
  const {offset} = record, tracker = readerPath(TRACKER, '');
  if (!await confirmed(`Discard dead letter ${offset}?`,
    'No redrive will send it back. It stays in this log until it is trimmed.', 'Discard')) return;
  // If the reader cannot be created, the skip reports why.
  await ask(tracker + '?from=0', shortly(), {method: 'PUT'}).catch(() => {});
  if (record?.offset !== offset) return;
  settle({method: 'POST', path: tracker + '/skip', json: Number(offset), doing: 'Discarding…',
    done: () => `Dead letter ${offset} was discarded.`, failed: `Dead letter ${offset} was not discarded.`});
});
