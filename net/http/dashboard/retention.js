// The retention of the topic or log that is shown, and the dialog that changes it for the whole topic. The member parses
// what is typed, so the dialog accepts the same forms as every other interface.
const LIMITS = {seconds: exactTime, bytes: exactSize};
let retained = null;  // the topic, as it was when the dialog opened

function showRetention(owner) {
  at('retention').textContent = owner ? retentionOf(owner) : '–';
  at('retention-change').hidden = !owner;
}

// A limit as its field shows it, and as it was typed there. '' is no limit.
const limitText = (limit, {retention}) => retention[limit] ? LIMITS[limit](retention[limit]) : '';
const typedLimit = limit => at('keep-' + limit).value.trim().replace(/^(0|none)$/i, '');

async function openRetention() {
  const {signal} = life;
  report('retained', true, '');
  try {
    const limit = shortly();
    if (topicName === null) await findOwnTopic(limit);
    retained = await askJson(topicPath(topicName ?? ownTopic, ''), limit);
  } catch (error) {
    if (!signal.aborted) report('retained', false, reasonOf(error));
    return;
  }
  at('keep-title').textContent = `Retention of ${retained.name}`;
  at('keep-scope').textContent = (retained.partitions > 1 ? `These limits apply to each of the ${retained.partitions} partitions. ` : '') +
    (retained.mixed_retention ? 'The partitions currently have different limits; the highest are shown. ' : '') +
    'Leave a field empty for no limit.';
  for (const limit in LIMITS) at('keep-' + limit).value = limitText(limit, retained);
  report('keep-told', true, '');
  at('keep').showModal();
}

// Asks before a limit is set, since that may delete records.
function confirmRetention({seconds, bytes}) {
  const {name, partitions, compact, expire_keys: expires} = retained;
  const effects = [seconds && `Records older than ${seconds} will be deleted.`,
    bytes && `The oldest records will be deleted when ${partitions > 1 ? 'a partition' : 'the log'} exceeds ${bytes}.`,
    compact && !expires && "Each key's current value is kept.", 'This cannot be undone.'];
  return !seconds && !bytes || confirmed(`Change the retention of ${name}?`, effects.filter(Boolean).join(' '), 'Change');
}

// Sends only the limits that differ in some partition, so that it keeps what somebody else changes meanwhile.
async function changeRetention() {
  const {name, logs} = retained, {signal} = life;
  const changed = Object.keys(LIMITS).filter(limit => logs.some(log => limitText(limit, log) !== typedLimit(limit)));
  const json = Object.fromEntries(changed.map(limit => [limit, typedLimit(limit) || 0]));
  if (!changed.length) return at('keep').close();
  // The member would take a bare number as seconds, and delete nearly everything.
  if (json.seconds && /^[\d.]+$/.test(json.seconds))
    return report('keep-told', false, `The age needs a unit, such as ${json.seconds}d or ${json.seconds}h.`);
  if (!await confirmRetention(json)) return;
  const done = await change({path: topicPath(name, '/retention'), method: 'PATCH', json, doing: 'Saving…',
    done: () => 'The retention was changed.', failed: 'The retention was not changed.',
  }, (...told) => !signal.aborted && report(at('keep').open ? 'keep-told' : 'retained', ...told));
  const now = done && await askJson(topicPath(name, ''), shortly()).catch(() => null);
  if (!done || signal.aborted) return;
  at('keep').close();
  if (now) showRetention(now);
  report('retained', true, `The retention of ${name} ${now ? 'is now ' + retention(now.retention) : 'was changed'}.`);
}

at('retention-change').addEventListener('click', openRetention);
at('keep-cancel').addEventListener('click', () => at('keep').close());
at('keep').addEventListener('submit', event => {
  event.preventDefault();
  changeRetention();
});
