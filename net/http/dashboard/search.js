// The page that searches several logs (#search=web,app&text=500&since=…&until=…&time=written). Its address is the whole
// search, so the form only changes the address.
const SEARCH_TEXT_MAX = 200;  // characters of the text to find
const SEARCH_DRAW_MS = 250;   // between two updates of the progress and the matches
const SEARCH_NOTES = {
  cut: logs => `The range begins before the oldest record of ${logs}. Earlier records were trimmed or compacted.`,
  trimmed: logs => `Records of ${logs} were trimmed during the search, before it had read them.`,
  removed: logs => `Removed during the search: ${logs}.`,
  broken: logs => `Cannot read on in ${logs}. The record may be damaged on this member, so try another one.`,
  withheld: () => 'Logs that you may not read are withheld, and were not searched.',
  unmatched: patterns => `No log matches ${patterns}.`,
  unconfirmed: () => 'No leader has confirmed that this member has the latest records.',
};
let searching = new AbortController();
let finished = null;  // {hash, token} of the result that is shown, if its search ran to the end

const searchAddress = fields =>
  '#' + new URLSearchParams(Object.entries(fields).filter(([key, value]) => value || key === 'search'));

// The search in the page's address, with absolute times. Throws a Refusal that says what is invalid.
async function addressedQuery(signal) {
  const now = await memberNow(signal), text = inAddress('text') ?? '';
  const invalid = message => new Refusal(400, 'EINVAL', message);
  const [since, until] = [['since', 0], ['until', now]].map(([key, otherwise]) => {
    const typed = inAddress(key)?.trim().slice(0, 64), time = typed ? parseWhen(typed, now) : otherwise;
    if (time >= 0) return time;
    throw invalid(`Invalid time '${oneLine(typed)}': expected one such as 1h, 14:05 or 2026-12-18 14:05Z.`);
  });
  if (since > until) throw invalid('The range ends before it begins.');
  if (text.length > SEARCH_TEXT_MAX) throw invalid(`The text is too long (at most ${SEARCH_TEXT_MAX} characters).`);
  return {logs: inAddress('search'), text, since: Math.floor(since), until: Math.ceil(until),
    written: inAddress('time') === 'written', after: inAddress('after') ?? ''};
}

const queryAddress = ({logs, text, since, until, written, after}) => searchAddress(
  {search: logs, text, since: since && pinned(since), until: pinned(until), time: written && 'written', after});

function fillSearchForm() {
  at('find-logs').value = inAddress('search');
  at('find-text').value = inAddress('text') ?? '';
  at('find-since').value = inAddress('since') ?? (inAddress('until') === undefined ? '1h' : '');
  at('find-until').value = inAddress('until') ?? '';
  at('find-time').value = inAddress('time') === 'written' ? 'written' : '';
}

// A writer chooses the host and the file. Each stays inside its own frame, so it cannot pass for another label.
function matchRow({time, log, offset, host, file, key, text}, pattern) {
  const cell = (title, className, ...parts) => {
    const made = element('td', {className: parts[0] === '' ? 'empty' : className}, ...parts);
    made.dataset.title = title;
    return made;
  };
  const framed = label => label && element('bdi', {dir: 'ltr'}, label);
  const keyed = key ? [element('bdi', {className: 'record-key', title: 'Key'}, ...marked(key, pattern)), ' '] : [];
  const value = text === null ? [aside('null')] : marked(text, pattern);
  return element('tr', {},
    cell('Time', 'time', element('a', {href: address(log, offset), title: `${time}, record ${offset}`},
      dayAndClock(new Date(time)) + time.slice(19, 23))),
    cell('Log', 'label', log), cell('Host', 'label', framed(host)), cell('File', 'label', framed(file)),
    cell('Record', 'value', ...keyed, element('bdi', {dir: 'ltr'}, ...value)));
}

function drawMatches(search) {
  search?.settle();
  showInOrder(at('matches'), (search?.rows ?? []).map(row => row.made ??= matchRow(row, search.pattern)));
  at('matches').parentNode.hidden = !search?.rows.length;
  const named = 8;  // the others are counted
  const notes = [...search?.notes ?? []].map(([kind, [...names]]) => SEARCH_NOTES[kind](
    list(names.length > named ? [...names.sort().slice(0, named), `${figure(names.length - named)} more`] : names.sort())));
  at('find-notes').replaceChildren(...notes.map(text => element('li', {}, text)));
}

function drawProgress(search) {
  if (!search?.ranged) {
    at('find-bar').removeAttribute('value');
    return announce('find-scope', 'Finding the range in each log…');
  }
  at('find-bar').value = search.progress();
  announce('find-scope', `${Math.floor(100 * search.progress())} %: read ${figure(search.scanned)} of ` +
    `${count(Math.max(search.total, search.scanned), 'record')} in ${count(search.sources.length, 'log')}.`);
  drawMatches(search);
}

function scopeWords({query: {since, until, written, after}, scanned, sources, rows}) {
  const range = (since ? `from ${fullWords.format(since)} ` : '') + `until ${fullWords.format(until)}`;
  return [`Read ${count(scanned, 'record')} in ${count(sources.length, 'log')},`,
    `for those ${written ? 'written' : 'appended'} ${range}.`, after && 'The matches of earlier pages are left out.',
    !rows.length && !written && 'To find lines that waited through an outage, search by the time of the write.',
  ].filter(Boolean).join(' ');
}

// failure says why the search ended early; '' if it did not.
function drawOutcome(search, failure) {
  drawMatches(search);
  const number = search?.rows.length;
  const matches = number ? `${figure(number)} match${number > 1 ? 'es' : ''}` : 'No matches';
  const doubt = search?.notes.size ? ' The result may be incomplete.' : '';
  const partial = search?.ranged ? ` The result is incomplete: ${matches.toLowerCase()} so far.` : '';
  const [kind, text] = failure ? ['bad', failure + partial]
    : search.bound ? ['fair', `Stopped at the limit: these are only the first ${matches}.${doubt}`]
    : [doubt && 'fair', `${matches}.${doubt}`];
  at('find-state').className = kind;
  announce('find-state', text);
  announce('find-scope', search?.ranged ? scopeWords(search) : '');
  at('find-later').hidden = Boolean(failure) || !search.bound;
  if (at('find-later').hidden) return;
  const {place, time} = search.rows.at(-1);
  at('find-later').href = queryAddress({...search.query, since: Date.parse(time), after: place});
}

function showRunning(on) {
  if (!on && document.activeElement === at('find-cancel')) at('find-start').focus();
  at('find-bar').hidden = at('find-cancel').hidden = !on;
}

async function runSearch() {
  const own = searching = new AbortController(), left = life.signal, signal = AbortSignal.any([left, own.signal]);
  let search = null, failure = '';
  const timer = setInterval(() => signal.aborted || drawProgress(search), SEARCH_DRAW_MS);
  at('find-state').className = '';
  announce('find-state', 'Searching…');
  showRunning(true);
  drawProgress(null);
  try {
    search = new Search(await addressedQuery(signal));
    signal.throwIfAborted();
    // The form keeps '1h', so that the next search has the latest hour.
    history.replaceState(null, '', at('find-link').href = queryAddress(search.query));
    at('find-link').hidden = false;
    await search.run(signal);
  } catch (error) {
    failure = own.signal.aborted ? 'Cancelled.' : reasonOf(error);
  }
  clearInterval(timer);
  own.abort();
  if (left.aborted) return;
  if (!failure) finished = {hash: location.hash, token};
  showRunning(false);
  drawOutcome(search, failure);
}

// Runs the search in the address, if that has more than logs. Coming back from a record finds the result still there.
function openSearch() {
  const shown = document.body.dataset.view === 'search';
  at('to-search').href = searchAddress({search: logName ?? topicName ?? ''});
  if (shown) fillSearchForm();
  if (finished?.token === token && (!shown || finished.hash === location.hash)) return;
  finished = null;
  drawMatches(null);
  at('find-link').hidden = at('find-later').hidden = true;
  at('found').hidden = !shown || ['text', 'since', 'until'].every(key => inAddress(key) === undefined);
  if (!at('found').hidden) runSearch();
}

at('find').addEventListener('submit', event => {
  event.preventDefault();
  const field = name => at('find-' + name).value;
  finished = null;
  history.pushState(null, '', searchAddress({search: field('logs').trim(), text: field('text'),
    since: field('since').trim(), until: field('until').trim() || 'now', time: field('time')}));
  start();
});
at('find-cancel').addEventListener('click', () => searching.abort());
