// Which records the list shows: the latest, or pages of older ones or from a time on; all, or those with a text.
const SCANNED = 50000;       // records that one page looks at for a text, at most
const SCANNED_BYTES = 64e6;  // the same limit in bytes of JSON
const TYPING_MS = 250;       // after the last key, until the filter applies
let since = '';              // the time as it was typed, for the member to parse; '': the latest
let later = '';              // the query for the next page
let older = null;            // {first, end, id, cluster}: the records before those that the list covers, and their log
let listing = new AbortController();
let typing = 0;

function restartListing() {
  listing.abort();
  listing = new AbortController();
  clearRecords();
  return AbortSignal.any([life.signal, listing.signal]);
}

// Reads until a page is full, and notes in it the first and last record that it looked at.
async function scan(stream, page) {
  let bytes = 0;
  for await (const some of lines(stream)) {
    for (const line of some) {
      const told = JSON.parse(line), row = rowOf(told), {offset, time} = told;
      page.last = {offset, time};
      page.first ??= page.last;
      if (row) page.items.push(row);
      bytes += line.length;
      if (page.items.length === SHOWN || bytes > SCANNED_BYTES) return;
    }
  }
}

const pageWords = items => filter ? `${count(items.length, 'matching record')} among` : 'Records';

function describePage({first, last, items}, ended) {
  if (!first) return 'There are no records since that time.';
  const range = `${first.offset} to ${last.offset}, starting on ${fullWords.format(new Date(first.time))}, oldest first.`;
  return `${pageWords(items)} ${range}` + (ended ? ' This is the end of the log.' : '');
}

async function showPage(query) {
  const signal = restartListing(), page = {items: []}, limit = filter ? SCANNED : SHOWN;
  let text, more = false;
  announce('scope', 'Searching…');
  try {
    const {headers, body} = await ask(logPath(`/records?${query}&limit=${limit}`), signal);
    const [first, end] = ['First', 'Next'].map(name => Number(headers.get(`Clog-${name}-Offset`)));
    const broken = await scan(body, page).then(() => false, () => true), next = page.last ? page.last.offset + 1 : first;
    more = next < end || end - first === limit;
    later = `from=${next}&id=${headers.get('Clog-Log-Id')}&cluster=${headers.get('Clog-Cluster')}`;
    text = (page.first || !broken ? describePage(page, !more) : '') +
      (broken ? ` The response was cut off at record ${next}.` : '');
  } catch (error) {
    text = reasonOf(error);
  }
  if (signal.aborted) return;
  announce('scope', text);
  at('records').replaceChildren(...page.items.map(row => item(row)));
  at('records').scrollTop = 0;
  if (!more && document.activeElement === at('later')) at('records').focus();
  at('later').hidden = !more;
}

function offerOlder(range) {
  const more = range?.end > range?.first;
  older = range;
  if (!more && document.activeElement === at('older')) at('records').focus();
  at('older').hidden = !more;
  announce('older', filter ? 'Search older records' : 'Older records');
}

// Adds the matches between `from` and page.end to the page, newest first, and moves page.end back past what it covers.
async function scanBack(page, from, signal) {
  const {end, id, cluster, items} = page, rows = [];
  const {body} = await ask(logPath(`/records?from=${from}&limit=${end - from}&id=${id}&cluster=${cluster}`), signal);
  let next = from;
  try {
    for await (const some of lines(body)) {
      for (const line of some) {
        rows.push(rowOf(JSON.parse(line)));
        page.bytes += line.length;
        next++;
      }
    }
  } catch {
    page.trouble = `The response was cut off, so records ${next} to ${end - 1} are missing.`;
  }
  items.push(...rows.filter(Boolean).reverse().slice(0, SHOWN - items.length));
  page.end = items.length === SHOWN ? items.at(-1).offset : from;
}

async function showOlder() {
  const signal = restartListing(), {end} = older, page = {...older, items: [], bytes: 0, trouble: ''};
  at('live').hidden = false;
  at('pause').hidden = true;
  announce('tail', '');
  announce('scope', 'Searching…');
  try {
    const step = await depth(signal);
    page.first = (await ends(signal)).first;
    const stop = Math.max(page.first, end - SCANNED);
    while (page.end > stop && page.items.length < SHOWN && page.bytes < SCANNED_BYTES && !page.trouble)
      await scanBack(page, Math.max(stop, page.end - step), signal);
  } catch (error) {
    page.trouble = reasonOf(error);
  }
  if (signal.aborted) return;
  const rest = page.end > page.first ? filter && 'Older records have not been searched yet.'
    : compaction?.kept_records ? 'Older records are compacted; look under Keys.' : 'The log has no older records.';
  announce('scope', [page.end < end && `${pageWords(page.items)} ${page.end} to ${end - 1}, newest first.`, page.trouble, rest]
    .filter(Boolean).join(' '));
  at('records').replaceChildren(...page.items.map(row => item(row)));
  offerOlder(page);
}

function listRecords() {
  clearTimeout(typing);
  setPaused(false);
  filter = patternOf(at('text').value);
  at('later').hidden = true;
  offerOlder(null);
  at('live').hidden = !since;
  at('pause').hidden = Boolean(since);
  announce('tail', '');
  announce('scope', 'Newest first.');
  if (logName === null) restartListing();
  else if (since) showPage('since=' + encodeURIComponent(since));
  else tail(restartListing());
}

at('text').addEventListener('input', () => {
  clearTimeout(typing);
  typing = setTimeout(listRecords, TYPING_MS);
});
at('tools').addEventListener('submit', event => {
  event.preventDefault();
  if (event.target === at('search')) return;
  since = at('since').value.trim();
  listRecords();
});
at('later').addEventListener('click', () => showPage(later));
at('older').addEventListener('click', showOlder);
at('live').addEventListener('click', () => {
  at('since').value = since = '';
  listRecords();
  at('pause').focus();
});
