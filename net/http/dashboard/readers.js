// A log's retention and its named readers. Holders take a request for each reader, so only those shown are asked for.
const READERS_MS = 2000;
const NAMED = 2;          // processes in a cell; the others are counted
let holders = new Map();  // by the names of the readers that are shown

function holderNames(reader) {
  const all = holders.get(reader.name);
  if (!all) return '…';
  const names = [...new Set(all.map(({worker, pid, member}) => `${worker}${pid ? ` (pid ${pid})` : ''} on ${member}`))];
  return list(names.length > NAMED ? [...names.slice(0, NAMED), `${names.length - NAMED} more`] : names) || '–';
}

function inFlight(reader) {
  const taken = holders.get(reader.name)?.filter(({attempt}) => attempt > 0).length;
  return taken ? `${numberWords.format(taken)} in flight` : '';
}

const readerTable = new Table({id: 'readers', thing: 'reader', length: 10, order: 2, columns: [
  {title: 'Name', key: reader => reader.name.toLowerCase(), text: reader => reader.name,
    more: reader => reader.keep && 'keep'},
  {title: 'Offset', number: true, key: reader => reader.offset, text: reader => String(reader.offset),
    link: reader => address(logName, reader.offset)},
  {title: 'Lag', number: true, key: reader => reader.lag, text: reader => numberWords.format(reader.lag)},
  {title: 'Skipped', number: true, key: reader => reader.skipped, text: reader => numberWords.format(reader.skipped)},
  {title: 'Holders', text: holderNames, more: inFlight},
]});

// One after the other: a browser has few connections, and the status needs one.
async function findHolders(signal) {
  const found = new Map();
  for (const {name} of readerTable.shown) {
    try {
      found.set(name, (await askJson(logPath(`/readers/${encodeURIComponent(name)}/holders`), signal)).holders);
    } catch (error) {
      if (![404, 410].includes(error.status)) throw error;  // the reader may just have been removed
    }
  }
  holders = found;
  readerTable.draw();
}

function watchReaders(signal) {
  holders = new Map();
  readerTable.page = 0;
  readerTable.update([], 'Loading…');
  at('retention').textContent = '–';
  if (logName === null) return;
  poll(signal, async limit => {
    at('retention').textContent = retention((await askJson(logPath(''), limit)).retention);
    readerTable.update((await askJson(logPath('/readers'), limit)).readers);
    await findHolders(limit);
    return READERS_MS;
  }, error => {
    const gone = [400, 404, 410].includes(error.status);
    if (gone) at('retention').textContent = '–';
    readerTable.fail(error, gone ? 'No readers.'
      : error.status === 403 ? 'You may not see readers: it takes the right to consume.' : undefined);
  });
}
