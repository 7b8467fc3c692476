// One record, by its offset: the page's address has it (#offset=42), so that it can be shared.
const PART = 65536;  // bytes, or characters of JSON, that are shown; a download has all
let opening = new AbortController();
let record = null;   // {offset, bytes, letter} of the one that is shown
let chosen = null;   // the form in which records are shown; null: what suits each

// Pretty-prints JSON text. Unlike JSON.stringify, it keeps numbers and names exactly as they were written.
function indent(json) {
  let depth = 0, before = ',', text = '';
  for (const [word] of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g)) {
    const opens = '{['.includes(word), closes = '}]'.includes(word);
    if (closes) depth--;
    if (text && (closes ? !'{['.includes(before) : '{[,'.includes(before))) text += '\n' + '  '.repeat(depth);
    text += word === ':' ? ': ' : word;
    if (opens) depth++;
    if (text.length > PART) break;
    before = word;
  }
  return text.slice(0, PART);
}

function hex(bytes, width) {
  const lines = [];
  for (let i = 0; i < bytes.length; i += width) {
    const line = [...bytes.subarray(i, i + width)];
    const digits = line.map(byte => byte.toString(16).padStart(2, '0')).join(' ').padEnd(3 * width - 1);
    const signs = line.map(byte => byte > 31 && byte < 127 ? String.fromCharCode(byte) : '·').join('');
    lines.push(`${i.toString(16).padStart(5, '0')}  ${digits}  ${signs}`);
  }
  return lines.join('\n');
}

// The record's text; null where it is binary.
function textOf(bytes) {
  try {
    const text = new TextDecoder('utf-8', {fatal: true}).decode(bytes);
    return /[\u0000-\u0008\u000e-\u001a]/.test(text) ? null : text;
  } catch {
    return null;
  }
}

function isJson(text) {
  try { return typeof JSON.parse(text) === 'object'; } catch { return false; }
}

function showBytes() {
  const {bytes} = record, text = textOf(bytes), json = text !== null && isJson(text);
  const suits = json ? 'json' : text !== null ? 'text' : 'hex';
  const form = chosen === 'json' && !json ? suits : chosen ?? suits;
  for (const choice of document.getElementsByName('form')) {
    choice.checked = choice.value === form;
    choice.disabled = choice.value === 'json' && !json;
  }
  const shown = at('bytes-shown'), part = bytes.subarray(0, PART);
  const words = form === 'json' ? indent(text) : form === 'text' ? new TextDecoder().decode(part)
    : hex(part, shown.clientWidth > 560 ? 16 : 8);
  shown.textContent = plain(words);
  shown.className = form;
  at('cut').hidden = bytes.length <= PART && (form !== 'json' || words.length < PART);
}

// Links to the previous and next records, unless they do not exist. Without the log's status it assumes that they do.
function linkNeighbours() {
  if (!record) return;
  const {offset} = record;
  const [first, end] = [status?.first_offset ?? 0, status?.next_offset ?? Infinity];
  for (const [id, next] of [['previous', offset - 1n], ['following', offset + 1n]]) {
    if (next >= first && next < end) at(id).href = address(logName, next);
    else at(id).removeAttribute('href');
  }
}

// A key, or a header's name or value, as parts of an element: its text, or else its bytes in hex.
function partsOf(value) {
  if (!value) return [aside(value === null ? 'null' : 'empty')];
  const bytes = bytesOf(value), text = textOf(bytes);
  return text !== null ? [plain(text).replaceAll('\n', '↵')]
    : [aside('hex '), Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join(' ')];
}

function showAttributes({key, headers = [], producer_time: time}) {
  const cell = (tag, ...parts) => element(tag, {}, ...parts), letter = letterOf(headers);
  at('record-letter').replaceChildren(letter ? letterNote(record.offset, letter) : '');
  record.letter = letter;
  announce('letter-acted', '');
  markLetters();
  at('record-key').parentNode.hidden = key === undefined;
  at('record-key').replaceChildren(...partsOf(key));
  at('record-produced').parentNode.hidden = !time;
  at('record-produced').textContent = time ? fullWords.format(new Date(time)) : '';
  at('record-produced').title = time ?? '';
  at('record-headers').hidden = !headers.length;
  at('record-headers').tBodies[0].replaceChildren(...headers.map(({name, name_base64, value}) =>
    cell('tr', cell('td', ...partsOf(name_base64 ?? base64Of(name))), cell('td', ...partsOf(value)))));
}

async function showRecord(offset, answer) {
  const told = await answer.json(), {value, time} = told;
  record = {offset, bytes: bytesOf(value ?? '')};
  showAttributes(told);
  at('record-title').textContent = 'Record ' + offset;
  at('record-time').textContent = fullWords.format(new Date(time));
  at('record-time').title = time;
  at('record-size').textContent = value === null ? 'null (a tombstone)' : count(record.bytes.length, 'byte');
  at('record-checksum').textContent = answer.headers.get('ETag').match(/-([0-9a-f]{8})/)[1];
  at('record-term').textContent = answer.headers.get('Clog-Term');
  linkNeighbours();
  at('missing').hidden = true;
  at('record').hidden = false;
  showBytes();
  at('record').scrollIntoView({block: 'nearest'});
}

// Why there is no such record, as a sentence.
async function explainAbsence(error, offset, signal) {
  if (!(error instanceof Refusal)) return reasonOf(error);
  const log = ['ESTALE', 'ENOENT'].includes(error.code) && await ends(signal).catch(() => null);
  if (!log) return error.message;
  if (offset < log.first && offset >= compaction?.start_offset)
    return `Record ${offset} is in the compacted part of the log. If it is a key's current value, look under Keys.`;
  if (offset < log.first) return `Record ${offset} was trimmed. The oldest record is ${log.first}.`;
  const last = log.next > log.first ? `The newest record is ${log.next - 1}.` : 'The log is empty.';
  return `There is no record ${offset} yet. ${last}`;
}

function miss(text) {
  record = null;
  at('record').hidden = true;
  at('missing').textContent = text;
  at('missing').hidden = !text;
}

async function openRecord() {
  const asked = inAddress('offset');
  opening.abort();
  opening = new AbortController();
  const {signal} = opening, limit = AbortSignal.any([signal, AbortSignal.timeout(10000)]);
  if (asked === undefined) return miss('');
  at('offset').value = asked;
  if (!/^\d{1,19}$/.test(asked)) return miss('Invalid offset: expected a whole number, such as 0 or 42.');
  const offset = BigInt(asked);
  try {
    const answer = await ask(logPath('/records/' + offset), limit, {accept: 'application/json'});
    if (!signal.aborted) await showRecord(offset, answer);
  } catch (error) {
    const text = await explainAbsence(error, offset, limit);
    if (!signal.aborted) miss(text);
  }
}

function save() {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([record.bytes], {type: 'application/octet-stream'}));
  link.download = `${logName === DEFAULT_LOG ? 'record' : logName}-${record.offset}`;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10000);
}

at('search').addEventListener('submit', event => {
  event.preventDefault();
  history.pushState(null, '', address(logName, at('offset').value.trim()));
  openRecord();
});
at('close').addEventListener('click', () => {
  history.pushState(null, '', address(logName));
  openRecord();
  at('offset').value = '';
  at('offset').focus();
});
at('forms').addEventListener('change', event => {
  chosen = event.target.value;
  showBytes();
});
at('download').addEventListener('click', save);
