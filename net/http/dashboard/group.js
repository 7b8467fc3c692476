// One group (#topic=orders&group=billing): its members, its place in each partition, and the form that moves it.
let groupName = null;  // null: none is open

const groupPath = (name, rest) => topicPath(topicName, `/groups/${encodeURIComponent(name)}${rest}`);

const memberTable = new Table({id: 'consumers', thing: 'member', length: 10, order: 0, columns: [
  {title: 'Client', key: member => member.client_id, text: member => oneLine(member.client_id) || '(no client ID)'},
  {title: 'Host', key: member => member.host, text: member => oneLine(member.host).replace(/^\//, '') || '–'},
  {title: 'Partitions', key: member => member.partitions[0] ?? Infinity, text: member => ranges(member.partitions) || 'none'},
  {title: 'Member ID', text: member => oneLine(member.id)},
]});

const placeTable = new Table({id: 'places', thing: 'partition', length: 12, order: 0, columns: [
  {title: 'Partition', key: row => row.partition, text: row => String(row.partition), label: row => `Partition ${row.partition}`,
    link: row => row.offset === null ? address(row.log) : readerAddress(row.log, groupName)},
  {title: 'Offset', number: true, text: row => String(row.offset ?? 'none')},
  {title: 'Next offset', number: true, text: row => String(row.next_offset)},
  {...figureColumn('Lag', 'lag'), text: row => row.offset === null ? '–' : figure(row.lag)},
]});

function showGroup(group) {
  at('group-details').hidden = false;
  announce('group-state', '');
  at('group-lag').textContent = `${groupState(group)}, total lag ${figure(group.lag)}`;
  at('consumers').hidden = !group.kafka;
  at('move-running').hidden = !group.members.length;
  memberTable.update(group.members.map(member => ({...member, name: member.id})));
  placeTable.update(group.offsets.map(row => ({...row, name: row.log})));
}

function failGroup(error) {
  announce('group-state', [404, 410].includes(error.status) ? 'does not exist' : reasonOf(error));
  at('group-lag').textContent = '';
  if (error.status < 500) at('group-details').hidden = true;
  for (const table of [memberTable, placeTable]) table.fail(error, '');
}

function chooseGroup(name) {
  groupName = name;
  memberTable.page = placeTable.page = 0;
  at('group').hidden = name === null;
  at('group-details').hidden = true;
  announce('group-title', `Group ${oneLine(name ?? '')}`);
  for (const id of ['group-state', 'group-lag', 'moved']) announce(id, '');
  at('confirm').close('');
}

function openGroup() {
  chooseGroup(inAddress('group') ?? null);
  at(groupName === null ? 'groups-title' : 'group-title').focus();
  refreshTopic();
}

// The page shows times in the browser's zone, which the member does not know: say how it reads one without a zone.
function zoneOf(time) {
  if (/^\d{4}-?\d\d-?\d\d([ T][\d:.]+)?$/.test(time)) return ' (UTC)';
  return /^(today|yesterday)? ?(\d\d?:[\d:]+)?$/i.test(time) ? " (in the member's time zone)" : '';
}

async function moveGroup() {
  const [name, to, time] = [groupName, at('move-to').value, at('move-time').value.trim()], {signal} = life;
  const place = {first: 'the first record', end: 'the end'}[to] ?? `the first record since ${time}${zoneOf(time)}`;
  if (!await confirmed(`Move group ${name}?`, `It will continue from ${place} in every partition of ${topicName}. Unread records ` +
    'before that point will be skipped, and later ones will be read again. Its current offsets will be lost.', 'Move')) return;
  await change({
    path: groupPath(name, '/offset' + (to === 'time' ? '?since=' + encodeURIComponent(time) : '')),
    method: 'PUT', text: to === 'time' ? undefined : to, doing: 'Moving…', failed: 'The group was not moved.',
    done: ({partitions}) => `The group was moved to ${place} in ${count(partitions, 'partition')}.`,
  }, (...told) => !signal.aborted && name === groupName && report('moved', ...told));
  if (!signal.aborted) await refreshTopic();
}

at('move-to').addEventListener('change', () => {
  at('move-time').disabled = at('move-time').parentNode.hidden = at('move-to').value !== 'time';
});
at('move').addEventListener('submit', event => {
  event.preventDefault();
  moveGroup();
});
at('group-close').addEventListener('click', () => { location.hash = topicAddress(topicName); });
