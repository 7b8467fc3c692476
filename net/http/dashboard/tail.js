// The latest records, as they come.
const SHOWN = 100;    // records on the page
const BEHIND = 5000;  // if the list is this many records behind, it skips to the log's end
const TEXT = 600;     // bytes of a record that are shown
const SEARCHED = 2000;        // latest records that a filter looks at, at most
const SEARCHED_BYTES = 16e6;  // the rough limit on their total size
let filter = null;            // what records must contain, as a RegExp; null: anything
let paused = false;
let turn = new AbortController();  // aborts the tail request in progress
let fresh = [];                    // rows that wait for the next animation frame

// Invisible characters and those that change the text's direction. The page shows a placeholder for each.
const HIDDEN = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u00ad\u061c\u200b-\u200f\u2028-\u202f\u2060-\u206f\ufeff]/g;
const plain = text => text.replace(HIDDEN, '·');

function bytesOf(value) {
  const signs = atob(value), bytes = new Uint8Array(signs.length);
  for (let i = 0; i < signs.length; i++) bytes[i] = signs.charCodeAt(i);
  return bytes;
}

const oneLine = text => plain(text.replace(/\n$/, '')).replaceAll('\n', '↵').replaceAll('\t', ' ');

// What the list shows of a value or key: its beginning, or the part that the filter matches. null where it does not match.
function excerpt(value, filter) {
  const bytes = bytesOf(filter ? value : value.slice(0, 4 * Math.ceil(TEXT / 3)));
  const whole = value.length / 4 * 3 - (value.endsWith('==') ? 2 : value.endsWith('=') ? 1 : 0);
  const text = new TextDecoder().decode(bytes), found = filter ? text.search(filter) : 0;
  if (found < 0) return null;
  const from = found > TEXT / 2 ? found - TEXT / 10 : 0, cut = whole > bytes.length || text.length > from + TEXT;
  return (from ? '… ' : '') + oneLine(text.slice(from, from + TEXT)) + (cut ? ` … (${whole} bytes)` : '');
}

// A record of an answer as a row of the list; null where the filter matches none of its key, its value and,
// for a dead letter, its reason.
function rowOf({offset, time, key, value, headers}) {
  const keyed = key !== undefined, text = excerpt(value ?? '', filter), named = keyed ? excerpt(key, filter) : null;
  const letter = letterOf(headers);
  if (text === null && named === null && !filter.test(letter?.reason ?? '')) return null;
  return {offset, time, key: keyed ? named ?? excerpt(key) : undefined, text: text ?? excerpt(value ?? ''),
    isNull: value === null, letter};
}

// Styles a word such as "null", so that it is not mistaken for a record's content.
const aside = word => element('i', {className: 'soft'}, word);

// What finds a text in any letter case; null for no text.
const patternOf = text => text ? new RegExp(`(${text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, 'i') : null;

// A text as strings and elements, with the filter's matches marked.
function marked(text, pattern = filter) {
  const mark = part => element('mark', {}, part);
  return pattern ? text.split(pattern).map((part, i) => i % 2 ? mark(part) : part) : [text];
}

// A row of the list. On a topic's page, `log` is the record's partition.
function item({offset, time, key, text, isNull, letter}, log) {
  const link = element('a', offset === undefined ? {} : {href: address(log?.name ?? logName, offset)}, offset ?? '');
  const value = element('div', {className: 'value'});
  if (key !== undefined)
    value.append(element('bdi', {className: 'record-key', title: 'Key'}, ...key ? marked(key) : [aside('empty key')]), ' ');
  value.append(element('span', {}, ...isNull ? [aside('null')] : marked(text)), letter ? letterNote(log ? undefined : offset, letter, marked) : '');
  return element('li', {}, ...log ? [element('span', {className: 'soft of-several'}, `partition ${log.partition}`)] : [], link,
    element('span', {className: 'soft'}, time ? dayAndClock(new Date(time)) : ''), value);
}

function add(record) {
  if (!fresh.length) requestAnimationFrame(() => {
    const shown = at('records');
    shown.prepend(...fresh.slice(-SHOWN).reverse().map(row => item(row)));
    while (shown.childElementCount > SHOWN) shown.lastChild.remove();
    if (fresh.length && !filter) announce('scope', 'Newest first.');
    if (fresh.length && shown.childElementCount === SHOWN) {
      const last = [...shown.querySelectorAll('li > a[href]')].at(-1);
      if (last) offerOlder({...older, end: Number(last.textContent)});
      if (filter) announce('scope', `The latest ${SHOWN} matches, newest first.`);
    }
    fresh = [];
  });
  fresh.push(record);
  if (fresh.length > 2 * SHOWN) fresh = fresh.slice(-SHOWN);
}

function clearRecords() {
  fresh = [];
  at('records').replaceChildren();
}

// Gives a stream's lines, as many at a time as have arrived.
async function* lines(stream) {
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  try {
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      const whole = piece.value.split('\n');
      whole[0] = rest + whole[0];
      rest = whole.pop();
      yield whole;
    }
  } finally {
    reader.cancel().catch(() => {});
  }
}

async function* events(stream) {
  let event = {};
  for await (const some of lines(stream)) {
    for (const line of some) {
      const [name, ...words] = line.split(': ');
      if (name) event[name] = words.join(': ');
      else if ('data' in event) yield event;
      if (!name) event = {};
    }
  }
}

// Streams records from place.next and advances it, until the stream ends, a record is corrupt, or it falls far behind.
async function follow(signal, place) {
  const answer = await ask(logPath(`/tail?from=${place.next}&id=${place.id}`), signal);
  announce('tail', 'live');
  for await (const event of events(answer.body)) {
    signal.throwIfAborted();
    const told = JSON.parse(event.data);
    if (event.event === 'removed') throw new Refusal(410, told.code, told.message);
    if (event.event === 'trimmed') {
      add({text: `(the records before ${told.first_offset} were trimmed)`});
      continue;
    }
    const broken = event.event === 'error';
    const row = broken ? {offset: told.offset, text: '(this record is corrupt on this member)'} : rowOf(told);
    if (row) add(row);
    place.next = told.offset + 1;
    if (broken || status?.next_offset - place.next > BEHIND) return;
  }
}

// Clears the list and the position, because the log that they came from is gone.
function forget(place) {
  if (place.next < 0) return;
  place.next = -1;
  offerOlder(null);
  clearRecords();
  miss('');
}

// How many of the latest records to start with.
async function depth(signal) {
  if (!filter) return SHOWN;
  const log = await askJson(logPath(''), signal);
  const fitting = Math.floor(SEARCHED_BYTES * (log.next_offset - log.first_offset) / (log.bytes + 1));
  return Math.min(Math.max(fitting, SHOWN), SEARCHED);
}

async function findPlace(signal, place) {
  const {first, next, id, cluster} = await ends(signal);
  announce('log-state', '');
  if (Number(id) !== place.id || cluster !== place.cluster) forget(place);
  place.cluster = cluster;
  place.id = Number(id);
  if (place.next >= 0 && next - place.next <= BEHIND) return;
  const start = Math.max(first, next - await depth(signal));
  if (!filter && place.next < 0 && first === next) announce('scope', 'No records. New ones will appear here.');
  if (filter && place.next < 0)
    announce('scope', `Matches from record ${start} onward, newest first.` +
      (start > first ? ' Older records have not been searched yet.' : ''));
  if (place.next < 0) offerOlder({first, end: start, id, cluster});
  if (place.next >= 0) add({text: `(${start - place.next} records not shown)`});
  place.next = start;
}

// Follows the log and reconnects. A hidden page holds no connection, because browsers allow few per host.
async function tail(signal) {
  const place = {next: -1};
  while (!signal.aborted) {
    let pause = 500;
    if (!paused && !silent && !document.hidden) {
      turn = new AbortController();
      const either = AbortSignal.any([signal, turn.signal]);
      try {
        await findPlace(either, place);
        await follow(either, place);
      } catch (error) {
        if (signal.aborted) return;
        if ([400, 404, 410].includes(error.status)) {
          announce('log-state', 'id' in place ? 'was removed' : 'does not exist');
          forget(place);
        } else if (error instanceof Refusal) pause = REFUSED_MS;
        announce('tail', error.status === 403 ? lacks('read', 'records') : '');
      }
    }
    if (paused) announce('tail', 'paused');
    await wait(pause, signal);
  }
}

// Aborts the current tail request, which might otherwise wait for ever.
function interrupt() {
  turn.abort();
}

function setPaused(on) {
  paused = on;
  at('pause').setAttribute('aria-pressed', paused);
  interrupt();
}

at('pause').addEventListener('click', () => setPaused(!paused));
document.addEventListener('visibilitychange', () => { if (document.hidden) interrupt(); });
