// A log's compaction: its flags, a pass on demand, its keys, and a form for one of them.
const KEYS_SHOWN = 10;
const KEYS_UNASKED = 100000;  // larger logs list keys only on request: the member must build an index
let compaction = null;  // the log, as it was last seen
let keysWanted = false;
let keyPages = [null];  // the name after which each page up to the shown one begins
let keysGoOn = false;   // there is a further page
let openedKey = null;   // {name, etag, headers}; a new key has none of them

// Names stay percent-encoded, as a listing has them. In the path a browser would resolve a key such as "..".
const keyPath = name => logPath(`/keys/?id=${compaction.id}&name=${name}`);
const nameOf = text => encodeURIComponent(text.toWellFormed());

function keyText(name) {
  try { return name ? oneLine(decodeURIComponent(name) + '\n') : '(empty)'; } catch { return name; }
}

// A table of keys. The member does the sorting and paging.
class KeyTable extends Table {
  turn(step) {
    if (step > 0 && keysGoOn) keyPages.push(this.items.at(-1).name);
    else if (step < 0 && keyPages.length > 1) keyPages.pop();
    keysGoOn = false;
    refreshKeys();
  }

  arrange() {
    this.shown = this.items;
    this.buttons.forEach((button, i) => {
      button.hidden = keyPages.length === 1 && !keysGoOn;
      button.setAttribute('aria-disabled', i ? !keysGoOn : keyPages.length === 1);
    });
    this.draw();
  }
}

const keyTable = new KeyTable({id: 'keys', thing: 'key', length: KEYS_SHOWN, order: 0, columns: [
  {title: 'Key', text: key => keyText(key.name), act: key => openKey(key.name)},
  {title: 'Version', number: true, text: key => String(key.version)},
  {title: 'Size', number: true, text: key => size(key.size)},
  {title: 'Changed', number: true, text: key => dayAndClock(new Date(key.time))},
]});

function showCompaction(log) {
  compaction = log ?? null;
  // A plain log has the card only on request. Once it is there, it stays.
  if (!log || log.compact || log.expire_keys || log.start_offset !== undefined) at('keys').hidden = !log;
  at('keys-offer').hidden = !log || !at('keys').hidden;
  showLockCard();
  announce('first-title', log?.start_offset === undefined ? 'first offset' : 'compacted below');
  if (!log) return;
  keysWanted ||= log.compact && log.next_offset - log.first_offset + log.kept_records <= KEYS_UNASKED;
  at('flag-compact').checked = Boolean(log.compact);
  at('flag-expire_keys').checked = Boolean(log.expire_keys);
  at('flag-expire_keys').parentNode.hidden = !log.compact && !log.expire_keys;
  at('compact-now').hidden = !log.compact;
  at('keys-show').hidden = !log.compact || keysWanted;
  at('key-list').hidden = !log.compact || !keysWanted;
  announce('keys-kept', log.start_offset === undefined ? '' :
    `${count(log.kept_records, 'record')} (${size(log.kept_bytes)}) kept by compaction`);
}

async function findKeys(signal) {
  const query = () => `limit=${KEYS_SHOWN}&prefix=${nameOf(at('key-prefix').value)}` +
    (keyPages.length > 1 ? '&after=' + keyPages.at(-1) : '');
  const asked = query();
  if (!compaction?.compact || !keysWanted) return;
  try {
    const {keys, next, count: all} = await askJson(logPath('/keys?' + asked), signal);
    if (asked !== query() || signal.aborted) return;
    keysGoOn = next !== undefined;
    const page = keysGoOn || keyPages.length > 1 ? `Page ${keyPages.length}. ` : '';
    keyTable.update(keys, `${page}${all && !keys.length ? 'No keys match. ' : ''}The log has ${count(all, 'key')}.`);
  } catch (error) {
    if (asked === query() && signal.reason?.name !== 'AbortError')
      keyTable.fail(error, error.status === 403 ? lacks('read', 'keys') : undefined);
  }
}

const refreshKeys = () => findKeys(shortly());

function forgetKeys() {
  [keysWanted, keyPages, keysGoOn] = [false, [null], false];
  at('key-prefix').value = '';
  for (const table of [keyTable, lockTable]) table.update([], 'Loading…');
  report('keys-told', true, '');
  showKey(null);
  showCompaction();
}

// Asks for a change, and shows the log as it is afterwards.
async function changeKeys(request) {
  const {signal} = life;
  const done = await change(request, (...told) => !signal.aborted && report('keys-told', ...told));
  if (!signal.aborted) await askJson(logPath(''), shortly()).then(showCompaction).then(refreshKeys, () => {});
  return done && !signal.aborted;
}

// ---- One key ----

// A value can be edited if the text field gives the same bytes back.
function showKey(key, bytes = new Uint8Array(), about = '') {
  openedKey = key;
  at('key').hidden = !key;
  if (!key) return;
  const text = textOf(bytes), part = bytes.subarray(0, PART), isNew = key.name === undefined;
  const editable = text !== null && bytes.length <= PART && !key.omitted &&
    new TextEncoder().encode(text).length === bytes.length && plain(text) === text;
  Object.assign(at('key-name'), {value: isNew ? '' : keyText(key.name), readOnly: !isNew});
  Object.assign(at('key-value'), {readOnly: !editable,
    value: text === null ? hex(part, 8) : plain(new TextDecoder().decode(part))});
  announce('key-about', about + (bytes.length > PART ? ' Only the beginning is shown.' : '') +
    (editable ? '' : ' It cannot be edited here.'));
  at('key-save').hidden = !editable;
  at('key-remove').hidden = isNew;
  at(isNew ? 'key-name' : 'key-value').focus();
}

async function openKey(name) {
  const {signal} = life;
  try {
    const answer = await ask(keyPath(name), shortly()), told = header => answer.headers.get(header);
    const bytes = new Uint8Array(await answer.arrayBuffer());
    const headers = Object.fromEntries(['Clog-Headers', 'Clog-Newline'].filter(told).map(one => [one, told(one)]));
    report('keys-told', true, '');
    showKey({name, etag: told('ETag'), headers, omitted: told('Clog-Omitted')?.includes('headers')}, bytes,
      `Version ${told('Clog-Offset')}, ${count(bytes.length, 'byte')}, ${fullWords.format(new Date(told('Clog-Time')))}.`);
  } catch (error) {
    if (!signal.aborted) report('keys-told', false, reasonOf(error));
  }
}

// Saves or removes the open key. Fails if somebody else has changed it since it was opened.
async function changeKey(method, verb, text) {
  const key = openedKey, {name = nameOf(at('key-name').value), etag, headers} = key;
  const done = await changeKeys({path: keyPath(name), method, text, doing: 'Saving…',
    headers: {...method === 'PUT' && headers, ...etag ? {'If-Match': etag} : {'If-None-Match': '*'}},
    done: () => `The key was ${verb}.`, failed: `The key was not ${verb}.`});
  if (done && key === openedKey) closeKey();
}

function closeKey() {
  showKey(null);
  at('keys-title').focus();
}

at('key').addEventListener('submit', event => {
  event.preventDefault();
  if (!at('key-value').readOnly) changeKey('PUT', 'saved', at('key-value').value);
});
at('key-remove').addEventListener('click', async () => {
  if (await confirmed('Remove this key?', keyText(openedKey.name), 'Remove')) changeKey('DELETE', 'removed');
});
at('key-close').addEventListener('click', closeKey);
at('key-new').addEventListener('click', () => showKey({}));
at('key-search').addEventListener('submit', event => event.preventDefault());
at('key-prefix').addEventListener('input', () => {
  [keyPages, keysGoOn] = [[null], false];
  refreshKeys();
});
at('keys-offer').addEventListener('click', () => {
  at('keys').hidden = false;
  showCompaction(compaction);
  at('flag-compact').focus();
});
at('keys-show').addEventListener('click', () => {
  keysWanted = true;
  showCompaction(compaction);
  at('key-prefix').focus();
  refreshKeys();
});

// ---- The flags, and a pass ----

// What turning each flag off and on does.
const FLAG_EFFECTS = {
  compact: ['Trimming will also delete current values. If the current retention preserves them, it will be removed.',
    'The log will refuse records without a key and delete superseded values.'],
  expire_keys: ['Current values will be kept forever. Retention will apply only to older values.',
    'Retention and trimming will also delete current values. Deleted values cannot be restored.'],
};

// Like the retention, a flag is set for the whole topic. The box changes when the member says so.
async function setFlag(flag) {
  const on = !compaction[flag], word = on ? 'on' : 'off';
  if (ownTopic === null) return;
  const whole = !at('own-partition').hidden, owner = whole ? `all partitions of ${ownTopic}` : logName;
  const path = whole ? topicPath(ownTopic, '/' + flag) : logPath(`/${flag}?id=${compaction.id}`);
  if (await confirmed(`Turn ${flag} ${word} for ${owner}?`, FLAG_EFFECTS[flag][+on], 'Turn ' + word))
    changeKeys({path, method: 'PUT', json: on, doing: 'Saving…', done: () => `The setting ${flag} is ${word}.`,
      failed: 'The setting was not changed.'});
}

for (const flag in FLAG_EFFECTS) {
  at('flag-' + flag).addEventListener('click', event => {
    event.preventDefault();
    setFlag(flag);
  });
}
at('compact-now').addEventListener('click', async () => {
  if (await confirmed(`Compact ${logName} now?`,
    'Superseded values will be deleted, up to the slowest reader.',
    'Compact'))
    changeKeys({path: logPath(`/compaction?id=${compaction.id}`), method: 'POST', doing: 'Compacting…',
      done: ({done, cut}) => done ? `The log is compacted below offset ${cut}.` : 'Compaction continues in the background.',
      failed: 'The log was not compacted.'});
});
