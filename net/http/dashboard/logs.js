// What the page shows, by its address: the overview, one topic (#topic=orders), one log (#log=orders@1), or a
// search (#search=orders).
const DEFAULT_LOG = 'log';
let logName = null;    // null: no log is shown
let topicName = null;  // null: no topic is shown. On the overview and in a search both names are null
let ownTopic = null;   // the topic of the log that is shown; null: not known

const inAddress = key => new URLSearchParams(location.hash.slice(1)).get(key) ?? undefined;
const addressedLog = () => inAddress('log') || (inAddress('offset') === undefined ? null : DEFAULT_LOG);
const addressedTopic = () => addressedLog() === null && inAddress('topic') || null;
const addressedView = () => addressedLog() !== null ? 'log' : addressedTopic() !== null ? 'topic'
  : inAddress('search') !== undefined ? 'search' : 'all';
const topicOf = log => log.split('@')[0];
const isLogName = name => name.length <= 255 && /^[\w-][\w.-]*(@[1-9]\d{0,4})?$/.test(name);

// The page's address for a log, and for a record in it.
function address(name, offset) {
  const parts = new URLSearchParams({log: name});
  if (offset !== undefined) parts.set('offset', offset);
  return '#' + parts;
}

const readerAddress = (name, reader) => '#' + new URLSearchParams({log: name, reader});

// The page's address for a topic, or for one of its groups.
const topicAddress = (topic, group) => '#' + new URLSearchParams(group === undefined ? {topic} : {topic, group});

// The path of something in the log that is shown. A browser would resolve a name such as ".." to another log's path.
function logPath(rest) {
  if (!isLogName(logName)) throw new Refusal(400, 'EINVAL', 'Invalid log name.');
  return '/v1/logs/' + logName + rest;
}

function topicPath(name, rest) {
  if (!isLogName(name)) throw new Refusal(400, 'EINVAL', 'Invalid topic name.');
  return '/v1/topics/' + name + rest;
}

// The figures that replace the default log's in the status; undefined where the log is missing or may not be seen.
// They come from the listing, which answers without a leader even for a name that it does not know.
async function logFigures(signal) {
  if (logName === null || logName === DEFAULT_LOG) return {};
  const {logs} = isLogName(logName) ? await askJson(`/v1/logs?prefix=${logName}&limit=1`, signal) : {logs: []};
  const {id, first_offset, next_offset, bytes} = logs.find(({name}) => name === logName) ?? {};
  return {log_id: id, first_offset, next_offset, bytes};
}
