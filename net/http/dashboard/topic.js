// One topic (#topic=orders): its totals, its groups and its partitions. latest.js adds its records.
const TOPIC_MS = 2000;

// `state` and `member_count` are about Kafka's consumers. Any other group is a named reader, and only the leader tells
// how many workers it has.
function groupState({kafka, state}) {
  return !kafka ? 'named reader' : state === 'empty' ? 'no members' : state;
}

function groupSize({kafka, member_count: members, workers}) {
  return kafka ? figure(members) : workers ? count(workers, 'worker') : '–';
}

const groupTable = new Table({id: 'groups', thing: 'group', length: 10, order: 1, columns: [
  {title: 'Name', key: group => group.name.toLowerCase(), text: group => group.name,
    link: group => topicAddress(topicName, group.name)},
  figureColumn('Total lag', 'lag'),
  {title: 'State', key: groupState, text: groupState},
  {title: 'Members', number: true, key: group => group.member_count || group.workers || 0, text: groupSize},
  troubleColumn(group => ({...group,
    unattended: unattendedOf(topicName).filter(({reader}) => reader === group.name).length})),
]});

const partitionTable = new Table({id: 'partitions', thing: 'partition', length: 12, order: 0, columns: [
  {title: 'Partition', key: log => log.partition, text: log => String(log.partition), link: log => address(log.name),
    label: log => `Partition ${log.partition}`},
  figureColumn('Records', 'records'),
  {title: 'Next offset', number: true, key: log => log.next_offset, text: log => String(log.next_offset)},
  sizeColumn(),
  retentionColumn(),
  worstLagColumn(),
]});

function showTopic(topic) {
  document.body.classList.toggle('single', topic?.partitions === 1);
  at('own-log').href = address(topicName);
  at('topic-partitions').textContent = topic ? numberWords.format(topic.partitions) : '–';
  at('topic-bytes').textContent = topic ? size(topic.bytes) : '–';
  at('topic-records').textContent = topic ? count(topic.records, 'record') : '–';
  showRetention(topic);
}

// One request after the other: a browser has few connections, and the status needs one. The answers are from different
// moments, so they are drawn together, and the open group's own answer replaces its row: a lag must have one value.
async function findTopic(signal) {
  const topic = await askJson(topicPath(topicName, ''), signal), name = groupName;
  const group = name !== null && await askJson(groupPath(name, ''), signal).catch(error => error);
  signal.throwIfAborted();
  announce('log-state', '');
  showTopic(topic);
  partitionTable.update(topic.logs.map((log, partition) =>
    ({...log, partition, records: log.next_offset - log.first_offset + (log.kept_records ?? 0),
      bytes: log.bytes + (log.kept_bytes ?? 0)})));
  if (name !== groupName) return;  // opening the other group has asked again
  if (group instanceof Error) failGroup(group);
  else if (group) showGroup(Object.assign(topic.groups?.find(row => row.name === name) ?? {}, group));
  groupTable.update(topic.groups ?? [], topic.groups ? '' : lacks('read', 'groups'));
}

const refreshTopic = () => findTopic(shortly()).catch(() => {});  // the next poll reports a failure

function watchTopic(signal) {
  chooseGroup(topicName === null ? null : inAddress('group') ?? null);
  forgetLatest();
  if (topicName === null) return;
  showTopic();
  for (const table of [groupTable, partitionTable]) {
    table.page = 0;
    table.update([], 'Loading…');
  }
  poll(signal, limit => findTopic(limit).then(() => findLatest(limit)).then(pause => pause ?? TOPIC_MS), error => {
    const gone = [400, 404, 410].includes(error.status);
    if (gone) announce('log-state', 'does not exist');
    if (error.status < 500) showTopic();
    groupTable.fail(error, gone ? 'No groups.' : undefined);
    partitionTable.fail(error, gone ? 'No partitions.' : undefined);
    failGroup(error);
    failLatest(error, gone ? 'No records.' : undefined);
  });
}

// On a log's page: links to the topic that the log belongs to.
async function findOwnTopic(signal) {
  const [stem, partition = 0] = logName.split('@');
  const {topics: [first]} = await askJson(`/v1/topics?prefix=${stem}&limit=1`, signal);
  const member = first?.name === stem && partition < first.partitions;
  showOwnTopic(member ? stem : logName, member && first.partitions > 1 ? partition : null);
}

// partition is null unless the topic has several.
function showOwnTopic(name, partition) {
  ownTopic = name;
  at('own-topic').href = at('own-groups').href = topicAddress(name);
  at('own-groups').hidden = name === null;
  at('own-partition').hidden = partition === null;
  announce('own-partition-number', String(partition));
  announce('own-topic', name ?? '');
}
