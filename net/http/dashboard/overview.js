// All logs and topics that the user may see. The member lists a log as a topic with one partition.
// Rates are the differences between listings.
const LOGS_PER_MS = 2;    // limits the polling rate: 10,000 logs every 5 s, up to 2,000 every second
const RECENT_MS = 10000;  // the period over which a rate is averaged
let listings = [];        // of the last RECENT_MS: {ticks, ends}, with the records ever appended by the topics' names
let logsWithheld = false; // the last listing omitted logs that the user may not see

const addressOf = ({name, partitions}) => partitions > 1 ? topicAddress(name) : address(name);
const logTable = new Table({id: 'logs', thing: 'log', length: 15, order: 1, columns: [
  {title: 'Name', key: topic => topic.name.toLowerCase(), text: topic => topic.name, link: addressOf,
    more: ({name, partitions}) => partitions > 1 ? `${figure(partitions)}\u00a0partitions`
      : letterLogs.has(name) && 'dead\u00a0letters'},
  // Until there are rates, the longest come first.
  {title: 'Records/s', number: true, key: topic => topic.rate ?? -1 / (topic.appended + 1),
    text: topic => topic.rate === null ? '–' : shortRate(topic.rate)},
  sizeColumn(),
  retentionColumn(),
  worstLagColumn(),
  {title: 'Slowest reader', text: topic => lagOf(topic) > 0 ? topic.readers.slowest : noReaders(topic)},
  troubleColumn(topic => ({...topic.readers, dead: letterLogs.get(topic.name)?.dead,
    unattended: unattendedOf(topic.name).length}),
    topic => withholds(topic, 'readers') ? WITHHELD : letterLogs.partial ? 'none visible' : '–'),
]});

// "8 logs and 2 topics", or "1–15 of 18". Only what has several partitions is called a topic.
const topicCount = topics => topics.filter(({partitions}) => partitions > 1).length;
logTable.total = () => {
  const {found, length} = logTable, split = topicCount(found), plain = found.length - split;
  const words = split && plain && found.length > length ? figure(found.length)
    : list([plain && count(plain, 'log'), split && count(split, 'topic')].filter(Boolean));
  return words + (logsWithheld ? '; others are withheld' : '');
};

// Records a second since an earlier listing; null where that does not have the topic, or had an earlier one of its name.
function rateSince(before, topic, ticks) {
  const end = before?.ends.get(topic.name);
  return end <= topic.appended ? 1000 * (topic.appended - end) / (ticks - before.ticks) : null;
}

function measureTopics(topics) {
  const ticks = performance.now(), last = listings.at(-1);
  const recent = listings.filter(listing => ticks - listing.ticks < RECENT_MS);
  for (const topic of topics) topic.rate = rateSince(recent[0], topic, ticks) ?? rateSince(last, topic, ticks);
  listings = [...recent, {ticks, ends: new Map(topics.map(topic => [topic.name, topic.appended]))}];
}

const sumOf = (topics, field) => topics.reduce((sum, topic) => sum + topic[field], 0);

// partial: some logs are withheld, so the totals are not the cluster's. Only observers see the totals, and they see
// the readers of every log in the list.
function showTotals(topics, partial = false) {
  const worst = topics.reduce((a, b) => lagOf(b) > lagOf(a) ? b : a, {}), lag = lagOf(worst), known = topics.length > 0;
  const split = topicCount(topics);
  announce('logs-title', split ? 'Logs and topics' : 'Logs');
  at('all-logs').textContent = known ? figure(topics.length - split) : '–';
  at('all-topics').textContent = (split ? ` and ${count(split, 'topic')}` : '') + (known && partial ? ' visible' : '');
  at('all-bytes').textContent = [known && size(sumOf(topics, 'bytes')) + ' stored',
    partial && 'other logs are withheld'].filter(Boolean).join('; ');
  at('all-lag').textContent = !partial ? (lag < 0 ? '–' : figure(lag)) : lag > 0 ? '≥\u00a0' + figure(lag) : WITHHELD;
  at('all-slowest').textContent = at('all-slowest').title = lag > 0 ? `${worst.readers.slowest} in ${worst.name}`
    : partial ? 'you may not see all readers' : lag === 0 ? 'all readers are up to date' : known ? 'no readers' : '';
}

function watchLogs(signal) {
  listings = [];
  logTable.update([], 'Loading…');
  showTotals([]);
  if (document.body.dataset.view !== 'all') return;
  poll(signal, async limit => {
    const answer = await askJson('/v1/topics', limit), {topics} = answer, first = !listings.length;
    measureTopics(topics);
    letterLogs = await findLetterLogs(limit);
    logsWithheld = withholds(answer, 'topics');
    showTotals(topics, logsWithheld);
    logTable.update(topics, logsWithheld && !topics.length ? 'You do not have access to any log.' : '');
    return first ? 500 : Math.max(sumOf(topics, 'partitions') / LOGS_PER_MS, 1000);
  }, error => {
    listings = [];
    logTable.fail(error, {401: 'Enter a token to see the logs.',
      403: 'You do not have access to any log.'}[error.status]);
    showTotals(logTable.items, logsWithheld && logTable.items.length > 0);
  });
}

at('log-filter').addEventListener('input', () => {
  logTable.wanted = at('log-filter').value.trim().toLowerCase();
  logTable.turn(0);
});
// Enter opens the topic or partition of that name, or else the first that is shown.
at('log-search').addEventListener('submit', event => {
  event.preventDefault();
  const typed = at('log-filter').value.trim();
  const topic = logTable.items.find(({name}) => name === typed) ?? logTable.shown[0];
  if (topic) location.hash = addressOf(topic);
  else if (typed.includes('@') && isLogName(typed)) location.hash = address(typed);
});
