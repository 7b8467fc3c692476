// Columns that several tables have. Each table gets objects of its own.

// An answer names the fields that are null, absent or incomplete because the user lacks a right.
const WITHHELD = 'withheld';
const withholds = (answer, field) => answer.withheld?.includes(field) ?? false;

// The member gives null for a figure that it does not know, or may not tell.
const figure = number => number === null ? '?' : numberWords.format(number);
const figureColumn = (title, field) =>
  ({title, number: true, key: item => item[field] ?? -1, text: item => figure(item[field])});
const oldestColumn = () =>
  ({...figureColumn('Oldest', 'age_ms'), text: ({age_ms: ms}) => ms === null ? '?' : ms ? roughAge(ms / 1000) : '–'});

// The following functions take a log or a topic.
const lagOf = owner => owner.readers?.max_lag ?? -1;
const retentionOf = owner => owner.mixed_retention || owner.mixed_compaction ? 'mixed'
  : (owner.compact ? 'compacted, ' : '').concat(retention(owner.retention)).replace(', unlimited', '');
const sizeColumn = () => ({title: 'Size', number: true, key: owner => owner.bytes, text: owner => size(owner.bytes)});
const noReaders = owner => withholds(owner, 'readers') ? WITHHELD : '–';
const worstLagColumn = () => ({title: 'Worst lag', number: true, key: lagOf,
  text: owner => owner.readers ? figure(lagOf(owner)) : noReaders(owner)});
// The column sorts by age limit, then by size limit. No limit sorts as the largest.
const retentionColumn = () => ({title: 'Retention', number: true, text: retentionOf,
  key: ({retention: {seconds, bytes}}) => (BigInt(seconds || 2 ** 64) << 65n) + BigInt(bytes || 2 ** 64)});

// counts gives an item's {failing, paused, dead, unattended}, or some of them. none gives the text for an item without any.
const TROUBLES = ['failing', 'paused', 'dead', 'unattended'];
const NO_WORKER = 'no\u00a0worker';
const troubleWords = (word, number) => word !== 'unattended' ? `${figure(number)}\u00a0${word}`
  : number > 1 ? `${NO_WORKER} in\u00a0${figure(number)} queues` : NO_WORKER;
const troubleColumn = (counts, none = () => '–') => ({title: 'Problems', number: true, alarm: true,
  key: item => TROUBLES.reduce((sum, word) => sum + (counts(item)[word] ?? 0), 0),
  text: item => TROUBLES.filter(word => counts(item)[word])
    .map(word => troubleWords(word, counts(item)[word])).join(', ') || none(item)});
