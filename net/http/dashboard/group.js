// One group (#topic=orders&group=billing): its members, its place in each partition, and the form that moves it.
let groupName = null;  // null: none is open

const groupPath = (name, rest) => topicPath(topicName, `/groups/${encodeURIComponent(name)}${rest}`);

const memberTable = new Table({id: 'consumers', thing: 'member', length: 10, order: 0, columns: [
  {title: 'Client', key: member => member.client_id, text: member => oneLine(member.client_id) || '(no client id)'},
  {title: 'Host', key: member => member.host, text: member => oneLine(member.host).replace(/^\//, '') || '–'},
  {title: 'Partitions', key: member => member.partitions[0] ?? Infinity, text: member => ranges(member.partitions) || 'none'},
  {title: 'Member id', text: member => oneLine(member.id)},
]});

const placeTable = new Table({id: 'places', thing: 'partition', length: 12, order: 0, columns: [
  {title: 'Partition', key: row => row.partition, text: row => String(row.partition), label: row => `Partition ${row.partition}`,
    link: row => address(row.log) + (row.offset === null ? '' : '&' + new URLSearchParams({reader: groupName}))},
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

async function findGroup(signal) {
  const [topic, name] = [topicName, groupName], current = () => topic === topicName && name === groupName;
  if (name === null) return;
  try {
    const group = await askJson(groupPath(name, ''), signal);
    if (current()) showGroup(group);
  } catch (error) {
    if (current() && signal.reason?.name !== 'AbortError') failGroup(error);
  }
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
  findGroup(AbortSignal.any([life.signal, AbortSignal.timeout(15000)]));
}

// The page shows times in the browser's zone, which the member does not know: say how it reads one without a zone.
function zoneOf(time) {
  if (/^\d{4}-?\d\d-?\d\d([ T][\d:.]+)?$/.test(time)) return ' (UTC)';
  return /^(today|yesterday)? ?(\d\d?:[\d:]+)?$/i.test(time) ? " (in the member's time zone)" : '';
}

async function moveGroup() {
  const [name, to, time] = [groupName, at('move-to').value, at('move-time').value.trim()], {signal} = life;
  const place = {first: 'the first record', end: 'the end'}[to] ?? `the first record since ${time}${zoneOf(time)}`;
  if (!await confirmed(`Move group ${name}?`, `In every partition of ${topicName} it goes on at ${place}. It skips ` +
    'unread records before that, and reads later ones again. Its current offsets are lost.', 'Move')) return;
  await change({
    path: groupPath(name, '/offset' + (to === 'time' ? '?since=' + encodeURIComponent(time) : '')),
    method: 'PUT', text: to === 'time' ? undefined : to, doing: 'Moving…', failed: 'The move was refused.',
    done: ({partitions}) => `The group was moved to ${place} in ${count(partitions, 'partition')}.`,
  }, (...told) => !signal.aborted && name === groupName && report('moved', ...told));
  if (!signal.aborted) await findTopic(AbortSignal.any([signal, AbortSignal.timeout(15000)])).catch(() => {});
}

at('move-to').addEventListener('change', () => {
  at('move-time').disabled = at('move-time').parentNode.hidden = at('move-to').value !== 'time';
});
at('move').addEventListener('submit', event => {
  event.preventDefault();
  moveGroup();
});
at('group-close').addEventListener('click', () => { location.hash = topicAddress(topicName); });
