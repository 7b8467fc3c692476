// Which records the list shows: the latest, or those from a time on, a page at a time; all, or those with a text.
const SCANNED = 50000;       // records that one page looks at for a text, at most
const SCANNED_BYTES = 64e6;  // the same limit in bytes of JSON
const TYPING_MS = 250;       // after the last key, until the filter applies
let since = '';              // the time as it was typed, for the member to parse; '': the latest
let later = '';              // the query for the next page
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

function describePage({first, last, items}, ended) {
  if (!first) return 'There are no records since that time.';
  const range = `${first.offset} to ${last.offset}, starting on ${fullWords.format(new Date(first.time))}, oldest first.`;
  return (filter ? `${count(items.length, 'matching record')} among ` : 'Records ') + range +
    (ended ? ' This is the end of the log.' : '');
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

function listRecords() {
  const text = at('text').value;
  clearTimeout(typing);
  setPaused(false);
  filter = text ? new RegExp(`(${text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, 'i') : null;
  at('later').hidden = true;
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
at('live').addEventListener('click', () => {
  at('since').value = since = '';
  listRecords();
  at('pause').focus();
});
