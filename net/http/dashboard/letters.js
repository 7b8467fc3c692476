// Dead letters: which logs collect them, and what a record's headers say about its origin.
let letterLogs = new Map();  // by the name of a dead-letter log: {dead, readers}, with each reader as {log, reader}

// Returns the new value for letterLogs. Its property `partial` says that the user may not see all readers.
async function findLetterLogs(signal) {
  const answer = await askJson('/v1/dead-letters', signal).catch(error => {
    if (error.status !== 404) throw error;  // else a proxy has chosen a member of an older version
    return {readers: []};
  });
  const found = Object.assign(new Map(), {partial: withholds(answer, 'readers')});
  for (const row of answer.readers) {
    if (!found.has(row.dead_letter)) found.set(row.dead_letter, {dead: row.dead, readers: []});
    found.get(row.dead_letter).readers.push(row);
  }
  return found;
}

// Anybody who may append can write these headers, so only a valid name becomes a link.
function readerLink({log, reader}) {
  const text = `${log}/${reader}`;
  return isLogName(log) && isLogName(reader) ? element('a', {href: readerAddress(log, reader)}, text)
    : element('bdi', {}, text);
}

// On a log's page: the readers whose dead letters arrive in it.
function showLetterLog() {
  const named = 8;  // the others are counted
  const {readers = []} = letterLogs.get(logName) ?? {};
  const line = element('p', {}, element('strong', {className: 'fair'}, 'Dead-letter log'),
    ` of the reader${readers.length > 1 ? 's' : ''} `,
    ...readers.slice(0, named).flatMap((row, i) => [i ? ', ' : '', readerLink(row)]),
    readers.length > named ? ` and ${readers.length - named} more` : '',
    '. To retry the jobs, open their reader and redrive them, or open one record.');
  at('letter-log').hidden = !readers.length;
  if (at('letter-log').textContent !== line.textContent) at('letter-log').replaceChildren(...line.childNodes);
}

// A dead letter's {log, reader, offset, attempts, reason}, as far as its headers give them. null for any other record.
function letterOf(headers = []) {
  const letter = {};
  for (const {name, value} of headers) {
    const [, field] = /^clog\.(log|reader|offset|attempts|reason)$/.exec(name) ?? [];
    if (field && value) letter[field] = excerpt(value);
  }
  return letter.log && letter.reader ? letter : null;
}

// The mark of the dead letter at the offset `place`, its reason and its origin. highlight turns the reason into the parts to show.
function letterNote(place, {log, reader, offset, attempts, reason}, highlight = text => [text]) {
  const isNumber = text => /^\d{1,19}$/.test(text);
  const origin = element('span', {className: 'soft'}, 'from ', readerLink({log, reader}));
  if (isNumber(offset) && isLogName(log)) origin.append(', ', element('a', {href: address(log, offset)}, 'record ' + offset));
  if (isNumber(attempts)) origin.append(`, after ${count(Number(attempts), 'attempt')}`);
  const mark = element('strong', {}), note = element('div', {className: 'letter'}, mark, ' ',
    reason ? element('bdi', {}, ...highlight(reason)) : aside('no reason given'), ' ', origin);
  if (place !== undefined) mark.dataset.offset = place;
  markLetters(note);
  return note;
}
