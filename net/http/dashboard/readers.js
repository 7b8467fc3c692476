// A log's retention and its named readers.
const READERS_MS = 2000;
const HISTORY_OVERDUE_MS = 26 * 3600 * 1000;  // as in the alert ClogHistoryStopped

const historyWarning = ({name, age_ms: ms}) => name === 'clog.history' && ms > HISTORY_OVERDUE_MS && 'overdue';

const excessWords = ({bytes, offset, due}) =>
  `offset ${offset}${due ? `, due ${dayAndClock(new Date(due))},` : ''} holds ${size(bytes)} past the retention`;

const readerTable = new Table({id: 'readers', thing: 'reader', length: 10, order: 2, columns: [
  {title: 'Name', key: reader => reader.name.toLowerCase(), text: reader => reader.name,
    link: reader => readerAddress(logName, reader.name),
    warning: reader => historyWarning(reader) || workerWarning(logName, reader.name),
    more: reader => [reader.paused && 'paused', reader.keep && 'keep', reader.excess && excessWords(reader.excess)]
      .filter(Boolean).join(', ')},
  {title: 'Offset', number: true, key: reader => reader.offset, text: reader => String(reader.offset),
    link: reader => address(logName, reader.offset)},
  figureColumn('Lag', 'lag'),
  oldestColumn(),
  figureColumn('Workers', 'workers'),
  figureColumn('In flight', 'in_flight'),
  {...figureColumn('Failing', 'failing'), alarm: true},
  figureColumn('Waiting', 'waiting'),
  figureColumn('Dead', 'dead'),
  figureColumn('Skipped', 'skipped'),
]});

// Sends its requests one after the other: a browser has few connections, and the status poll needs one.
async function findReaders(signal) {
  readerTable.update((await askJson(logPath('/readers'), signal)).readers);
  drawReader();
  await findDetails(signal);
}

function watchReaders(signal) {
  readerTable.page = 0;
  readerTable.update([], 'Loading…');
  chooseReader(inAddress('reader') ?? null);
  showOwnTopic(null, null);
  forgetKeys();
  letterLogs = new Map();
  settled = null;
  showLetterLog();
  if (logName === null) return;
  showRetention();
  poll(signal, async limit => {
    const log = await askJson(logPath(''), limit);
    showRetention(log);
    if (ownTopic === null) await findOwnTopic(limit);
    showCompaction(log);
    letterLogs = await findLetterLogs(limit);
    showLetterLog();
    await findSettled(limit);
    await findReaders(limit).finally(() => findKeys(limit).then(() => findLocks(limit)));
    return READERS_MS;
  }, error => {
    const gone = [400, 404, 410].includes(error.status);
    if (gone) showRetention();
    if (gone) forgetKeys();
    if (error.status < 500) at('letter-log').hidden = true;
    if (!gone) lockTable.fail(error, error.status === 403 ? lacks('read', 'locks') : undefined);
    readerTable.fail(error, gone ? 'No readers.'
      : error.status === 403 ? lacks('read', 'readers') : undefined);
    drawReader();
  });
}
