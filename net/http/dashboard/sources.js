// Which records a search must read: the logs that its names stand for, and the offsets of its range in each.

// A search by written time starts reading this much earlier, because a producer's clock may be ahead.
const SEARCH_LEAD_MS = 3600000;

// Whether a name matches a pattern in which * stands for any text. A RegExp could take for ever on a hostile link.
function matchesPattern(name, pattern) {
  const [head, ...parts] = pattern.split('*'), end = parts.pop();
  if (end === undefined) return name === head;
  let from = name.startsWith(head) ? head.length : Infinity;
  for (const part of parts.filter(Boolean))
    from = name.includes(part, from) ? name.indexOf(part, from) + part.length : Infinity;
  return from <= name.length - end.length && name.endsWith(end);
}

// The logs for a list of names, topics and patterns, as {name, named}. named: no pattern chose it, so it must be read.
async function findSources(search, signal) {
  const terms = search.query.logs.split(/[\s,]+/).filter(Boolean), found = new Map();
  if (!terms.length) throw new Refusal(400, 'EINVAL', 'Enter the names of the logs to search.');
  const answer = await askJson('/v1/logs', signal);
  for (const term of terms) {
    const named = !term.includes('*');
    if (!isLogName(term.replace(/@.*\*.*/, '@1').replaceAll('*', 'x')))
      throw new Refusal(400, 'EINVAL', `Invalid log name '${oneLine(term.slice(0, 64))}'.`);
    const names = answer.logs.map(({name}) => name)
      .filter(name => matchesPattern(name, term) || matchesPattern(topicOf(name), term));
    if (!named && withholds(answer, 'logs')) search.note('withheld');
    if (!named && !names.length) search.note('unmatched', term);
    // The listing omits a log that the user may not see. The attempt to read it then gives the reason.
    for (const name of named && !names.length ? [term] : names)
      found.set(name, {name, named: named || found.get(name)?.named});
  }
  return [...found.values()];
}

// The offsets of a log's records, or with `time` of those appended from then on.
async function findOffsets(source, time, signal) {
  const query = new URLSearchParams({...source.identity, ...time && {since: new Date(time).toISOString()}});
  const {headers} = await ask(`/v1/logs/${source.name}/records${query.size ? '?' + query : ''}`, signal, {method: 'HEAD'});
  source.identity ??= {id: headers.get('Clog-Log-Id'), cluster: headers.get('Clog-Cluster')};
  return {first: Number(headers.get('Clog-First-Offset')), next: Number(headers.get('Clog-Next-Offset')),
    unconfirmed: headers.has('Clog-Unconfirmed')};
}

// Sets a source's offsets: `next` to read, the log's `end`, and `stop`, where the range is expected to end.
async function findRange(search, source, signal) {
  const {since, until, written} = search.query;
  const {first: next, next: end, unconfirmed} =
    await findOffsets(source, Math.max(written ? since - SEARCH_LEAD_MS : since, 0), signal);
  // Only a record that is older than the range proves that no trim has cut it.
  if (next > 0 && (await findOffsets(source, 0, signal)).first >= next) search.note('cut', source.name);
  if (unconfirmed) search.note('unconfirmed');
  const stop = written || next === end ? end : (await findOffsets(source, until + 1, signal)).first;
  Object.assign(source, {next, end, stop: Math.min(Math.max(stop, next), end)});
}

// Handles an error of findRange: it leaves out a log that a pattern chose, and throws for any other.
function dropSource(search, {name, named}, error) {
  const gone = [404, 410].includes(error.status);
  if (!named && gone) return search.note('removed', name);
  if (!named && error.status === 403) return search.note('withheld');
  if (!(error instanceof Refusal)) throw error;
  throw new Refusal(error.status, error.code, gone ? `The log '${name}' does not exist.`
    : error.status === 403 ? lacks('read', `the records of '${name}'`) : `Cannot read '${name}'. ${error.message}`);
}
