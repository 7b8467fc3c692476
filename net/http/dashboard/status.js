// Shows the member's status, and its view of the other members.
const heard = new Map();  // when the page last saw a member reachable, by its name

// The health states that are only warnings: appends still work.
const FAIR = ['voter_unreachable', 'voter_behind', 'clock_far', 'certificate', 'certificate_refused', 'compaction',
  'queue_stopped'];

// Returns the badge's word, its style and a sentence. A healthy member still gets a warning if a voter is unreachable.
function judge(status, members) {
  const away = members.filter(({role, state}) => role === 'voter' && state === 'unreachable').map(({name}) => name);
  if (status.health !== 'ok')
    return [status.health.replaceAll('_', ' '), FAIR.includes(status.health) ? 'fair' : 'bad', status.health_text];
  if (!away.length) return ['ok', 'good', ''];
  const who = (away.length > 1 ? 'the voters ' : 'the voter ') + list(away);
  return ['voter unreachable', 'fair', who + ' cannot be reached from this member'];
}

function showLog(log) {
  const known = log.bytes !== undefined;
  at('next').textContent = log.next_offset ?? '–';
  at('first').textContent = log.first_offset ?? '–';
  at('bytes').textContent = known ? size(log.bytes + (compaction?.kept_bytes ?? 0)) : '–';
  at('count').textContent = !known ? '–'
    : count(log.next_offset - log.first_offset + (compaction?.kept_records ?? 0), 'record');
}

function showStatus(now) {
  at('self').textContent = now.name ? `${now.name}, ${now.role}` : `member ${now.id}, not in the cluster`;
  showLog(now);
  at('leader').textContent = now.leader ?? 'none';
  at('term').textContent = now.term;
  at('started').textContent = `${dayWords.format(new Date(now.started))} ${clock(new Date(now.started)).slice(0, 5)}`;
  at('version').textContent = now.version;
}

function showDisk(metrics) {
  const gauge = (name, kind = 'disk') => Number(metrics.match(new RegExp(`^clog_${kind}_${name} (.+)`, 'm'))?.[1]);
  const [plain, stored] = [gauge('plain_bytes', 'archive'), gauge('stored_bytes', 'archive')];
  at('disk-packs').hidden = !(stored < plain);
  at('disk-packs').textContent = stored < plain ? `${size(plain)} compressed to ${size(stored)}` : '';
  const [free, all] = [gauge('free_bytes'), gauge('size_bytes')], known = all > 0 && free >= 0;
  at('disk').textContent = known ? size(free) + ' free' : '–';
  at('disk-size').textContent = known ? 'of ' + size(all) : '';
  at('disk-bar').style.width = known ? 100 * (1 - free / all) + '%' : 0;
  at('disk-bar').className = gauge('full') ? 'bad' : free < all / 10 ? 'fair' : '';
}

function cell(row, text, kind, more) {
  const made = row.insertCell(), first = document.createElement('div');
  first.textContent = text;
  first.className = kind;
  made.append(first);
  if (more) {
    const second = document.createElement('div');
    second.textContent = more;
    second.className = 'soft';
    made.append(second);
  }
}

// A proxy may choose a member of an older version, which refuses the parameter.
const findMembers = signal => askJson('/v1/members?memory=true', signal).catch(error => {
  if (error.status !== 400) throw error;
  return askJson('/v1/members', signal);
});

// Formats a member's lag. For an unreachable member, the last known lag is only a lower bound.
function lag(member) {
  if (member.state === 'leader') return '–';
  if (member.state !== 'unreachable') return numberWords.format(member.lag);
  return member.lag ? `at least ${figure(member.lag)} behind` : 'unknown';
}

// Settings of memory are in MiB, and so is 'clog status'.
const mebibytes = bytes => `${figure(Math.ceil(bytes / 2 ** 20))}\u00a0MiB`;

function memoryCell(row, {memory_bytes: used, memory_limit_bytes: limit}) {
  cell(row, used ? mebibytes(used) : 'unknown', used ? '' : 'quiet',
    used && (limit ? 'of ' + mebibytes(limit) : 'no limit'));
}

function showMembers(told, metrics) {
  const kinds = {leader: 'good', follower: '', candidate: 'fair', unreachable: 'bad'};
  const body = document.createElement('tbody');
  body.id = 'members';
  for (const member of told.members.toSorted((a, b) => a.name.localeCompare(b.name, 'en', {numeric: true}))) {
    const row = body.insertRow(), away = member.state === 'unreachable';
    if (!away) heard.set(member.name, Date.now());
    const since = heard.get(member.name) ?? lastContact(member.name, metrics);
    cell(row, member.name + (member.name === told.self ? ' (this one)' : ''), 'name', member.address);
    const role = member.role + (member.pinned ? ' (set manually)' : '');
    cell(row, member.state, 'state ' + kinds[member.state], `${role}, version ${member.version ?? 'unknown'}`);
    const silence = away && since && `last seen at ${clock(since)}`;
    cell(row, lag(member), !away && member.lag > 1000 ? 'fair' : '', silence);
    if (away) row.lastChild.colSpan = 2;  // its memory is not known
    else memoryCell(row, member);
  }
  at('members').replaceWith(body);
}

// The time at which this member last heard from the peer `name`, in ms since 1970, according to its metrics.
function lastContact(name, metrics) {
  const line = metrics.split('\n').find(text => text.startsWith(`clog_peer_last_contact_seconds{peer="${name}"}`));
  return line && Date.now() - 1000 * Number(line.split(' ').at(-1));
}
