// The locks on a log's keys: who holds each one, and who waits for it.

// The member lists them by key, with holders before waiters. A row's name is its position in that list.
const lockTable = new Table({id: 'locks', thing: 'lock', length: 10, order: 0, columns: [
  {title: 'Key', key: lock => Number(lock.name), text: lock => keyText(lock.key)},
  {title: 'State', text: lock => lock.state, alarm: lock => lock.state === 'waiting'},
  {title: 'Mode', text: lock => lock.mode},
  {title: 'User', text: lock => oneLine(lock.user), more: lock => lock.pid && `pid\u00a0${lock.pid}`},
  {title: 'Member', text: lock => lock.member, more: lock => lock.machine && `for\u00a0${lock.machine}`},
  {title: 'Since', number: true, text: lock => dayAndClock(new Date(lock.since))},
]});

// Few programs lock the keys of a log that is not compacted, so its card appears only while there are locks.
let plainLocks = false;

function showLockCard() {
  plainLocks &&= Boolean(compaction);
  at('locks').hidden = !compaction?.compact && !plainLocks;
}

async function findLocks(signal) {
  try {
    const {locks, omitted} = await askJson(logPath('/locks'), signal);
    plainLocks = locks.length > 0;
    showLockCard();
    const held = locks.filter(({state}) => state === 'held').length;
    lockTable.total = () => `${count(locks.length, 'lock')}: ${figure(held)} held, ${figure(locks.length - held)} waiting` +
      (omitted ? `. Another ${figure(omitted)} are not listed` : '');
    lockTable.update(locks.map((lock, i) => ({...lock, key: lock.name, name: String(i)})));
  } catch (error) {
    if (signal.reason?.name !== 'AbortError') lockTable.fail(error, error.status === 403 ? lacks('read', 'locks') : undefined);
  }
}
