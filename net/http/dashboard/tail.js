// The latest records, as they come.
const SHOWN = 100;    // records on the page
const BEHIND = 5000;  // records behind the log's end, from which on it is gone to at once
const TEXT = 600;     // bytes of a record that are shown
let paused = false;
let turn = new AbortController();  // of the request that is read
let fresh = [];                    // what is not on the page yet

// What does not show, or turns the direction of what stands around it, is shown as a sign of its own.
const HIDDEN = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u00ad\u061c\u200b-\u200f\u2028-\u202f\u2060-\u206f\ufeff]/g;
const plain = text => text.replace(HIDDEN, '·');

function bytesOf(value) {
  return Uint8Array.from(atob(value), sign => sign.charCodeAt(0));
}

function firstLine(value) {
  const bytes = bytesOf(value.slice(0, 4 * Math.ceil(TEXT / 3)));
  const whole = value.length / 4 * 3 - (value.endsWith('==') ? 2 : value.endsWith('=') ? 1 : 0);
  const text = plain(new TextDecoder().decode(bytes).replace(/\n$/, '')).replaceAll('\n', '↵').replaceAll('\t', ' ');
  return whole > bytes.length ? `${text} … (${whole} bytes)` : text;
}

function item({offset, time, text}) {
  const made = document.createElement('li'), link = document.createElement('a'), when = document.createElement('span');
  const value = document.createElement('span');
  if (offset !== undefined) link.href = address(logName, offset);
  link.textContent = offset ?? '';
  when.textContent = time ? clock(new Date(time)) : '';
  when.className = 'soft';
  value.textContent = text;
  made.append(link, when, value);
  return made;
}

function add(record) {
  if (!fresh.length) requestAnimationFrame(() => {
    const shown = at('records');
    shown.prepend(...fresh.slice(-SHOWN).reverse().map(item));
    while (shown.childElementCount > SHOWN) shown.lastChild.remove();
    fresh = [];
  });
  fresh.push(record);
  if (fresh.length > 2 * SHOWN) fresh = fresh.slice(-SHOWN);
}

function clearRecords() {
  fresh = [];
  at('records').replaceChildren();
}

async function* events(stream) {
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '', event = {};
  for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
    const lines = (rest + piece.value).split('\n');
    rest = lines.pop();
    for (const line of lines) {
      const [name, ...words] = line.split(': ');
      if (name) event[name] = words.join(': ');
      else if ('data' in event) yield event;
      if (!name) event = {};
    }
  }
}

// Reads on from a place, and keeps it: until the answer ends, or the place is so far behind that it is left.
async function follow(signal, place) {
  const pin = logName === DEFAULT_LOG ? '' : '&id=' + place.id;
  const answer = await ask(logPath(`/tail?from=${place.next}${pin}`), signal);
  announce('tail', 'live');
  for await (const event of events(answer.body)) {
    const told = JSON.parse(event.data);
    if (event.event === 'removed') throw new Refusal(410, told.code, told.message);
    if (event.event === 'trimmed') {
      add({text: `(trimmed: the first one kept is ${told.first_offset})`});
      continue;
    }
    const broken = event.event === 'error';
    add({...told, text: broken ? '(fails its checksum on this member)' : firstLine(told.value)});
    place.next = told.offset + 1;
    if (broken || status?.next_offset - place.next > BEHIND) return;
  }
}

// What the page shows belongs to a log that is gone.
function forget(place) {
  if (place.next < 0) return;
  place.next = -1;
  clearRecords();
  miss('');
}

async function findPlace(signal, place) {
  const {first, next, id, cluster} = await ends(signal);
  announce('log-state', '');
  if (Number(id) !== place.id || cluster !== place.cluster) forget(place);
  place.cluster = cluster;
  place.id = Number(id);
  if (place.next >= 0 && next - place.next <= BEHIND) return;
  const start = Math.max(first, next - SHOWN);
  if (place.next >= 0) add({text: `(${start - place.next} records left out)`});
  place.next = start;
}

// While the page is not seen it keeps no connection: a browser has few for all its pages.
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
        if ([400, 404, 410].includes(error.status)) {
          announce('log-state', 'id' in place ? 'was removed' : 'does not exist');
          forget(place);
        } else if (error instanceof Refusal) pause = REFUSED_MS;
        announce('tail', error.status === 403 ? 'You may not read records: it takes the right to consume.' : '');
      }
    }
    if (paused) announce('tail', 'paused');
    await wait(pause, signal);
  }
}

// Ends the request: what it waits for may never come.
function interrupt() {
  turn.abort();
}

at('pause').addEventListener('click', () => {
  paused = !paused;
  at('pause').setAttribute('aria-pressed', paused);
  interrupt();
});
document.addEventListener('visibilitychange', () => { if (document.hidden) interrupt(); });
