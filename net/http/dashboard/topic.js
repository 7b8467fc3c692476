// One topic (#topic=orders): its totals, its groups and its partitions.
const TOPIC_MS = 2000;

function groupState({kafka, state}) {
  return !kafka ? 'named reader' : state === 'empty' ? 'no members' : state;
}

const groupTable = new Table({id: 'groups', thing: 'group', length: 10, order: 1, columns: [
  {title: 'Name', key: group => group.name.toLowerCase(), text: group => group.name,
    link: group => topicAddress(topicName, group.name)},
  figureColumn('Total lag', 'lag'),
  {title: 'State', key: groupState, text: groupState},
  {...figureColumn('Members', 'member_count'), text: group => group.kafka ? figure(group.member_count) : '–'},
  troubleColumn(group => group),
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
  at('topic-partitions').textContent = topic ? numberWords.format(topic.partitions) : '–';
  at('topic-bytes').textContent = topic ? size(topic.bytes) : '–';
  at('topic-records').textContent = topic ? count(topic.records, 'record') : '–';
  showRetention(topic);
}

// One request after the other: a browser has few connections, and the status needs one.
async function findTopic(signal) {
  const topic = await askJson(topicPath(topicName, ''), signal);
  announce('log-state', '');
  showTopic(topic);
  partitionTable.update(topic.logs.map((log, partition) =>
    ({...log, partition, records: log.next_offset - log.first_offset + (log.kept_records ?? 0),
      bytes: log.bytes + (log.kept_bytes ?? 0)})));
  groupTable.update(topic.groups ?? [], topic.groups ? '' : 'You may not see groups: it takes the right to read.');
  await findGroup(signal);
}

function watchTopic(signal) {
  chooseGroup(topicName === null ? null : inAddress('group') ?? null);
  if (topicName === null) return;
  showTopic();
  for (const table of [groupTable, partitionTable]) {
    table.page = 0;
    table.update([], 'Loading…');
  }
  poll(signal, limit => findTopic(limit).then(() => TOPIC_MS), error => {
    const gone = [400, 404, 410].includes(error.status);
    if (gone) announce('log-state', 'does not exist');
    if (error.status < 500) showTopic();
    groupTable.fail(error, gone ? 'No groups.' : undefined);
    partitionTable.fail(error, gone ? 'No partitions.' : undefined);
    failGroup(error);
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
