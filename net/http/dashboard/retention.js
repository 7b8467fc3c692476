// The retention of the topic or log that is shown, and the dialog that changes it for the whole topic.
const LIMITS = ['seconds', 'bytes'];
let retained = null;  // the topic, as it was when the dialog opened

function showRetention(owner) {
  at('retention').textContent = owner ? retentionOf(owner) : '–';
  at('retention-change').hidden = !owner;
}

// Shows a limit in the largest unit that divides it. The units are the values of the options, smallest first.
function fillLimit(limit, value) {
  const unit = at(`keep-${limit}-unit`), lengths = [...unit.options].map(option => Number(option.value));
  unit.value = value ? lengths.findLast(length => value % length === 0) : unit.dataset.usual;
  at('keep-' + limit).value = value ? value / unit.value : '';
}

// The limit that the form has; 0 for none. A tiny number must not round to "no limit".
function typedLimit(limit) {
  const typed = Number(at('keep-' + limit).value);
  return typed ? Math.max(Math.round(typed * at(`keep-${limit}-unit`).value), 1) : 0;
}

async function openRetention() {
  const {signal} = life;
  report('retained', true, '');
  try {
    const limit = AbortSignal.any([signal, AbortSignal.timeout(15000)]);
    if (topicName === null) await findOwnTopic(limit);
    retained = await askJson(topicPath(topicName ?? ownTopic, ''), limit);
  } catch (error) {
    if (!signal.aborted) report('retained', false, reasonOf(error));
    return;
  }
  at('keep-title').textContent = `Retention of ${retained.name}`;
  at('keep-scope').textContent = (retained.partitions > 1 ? `It applies to each of the ${retained.partitions} partitions. ` : '') +
    (retained.mixed_retention ? 'They differ now; these are the highest limits. ' : '') + 'An empty field means no limit.';
  for (const limit of LIMITS) fillLimit(limit, retained.retention[limit]);
  report('keep-told', true, '');
  at('keep').showModal();
}

// Sends only the limits that differ in some partition, so that it keeps what somebody else changes meanwhile.
async function changeRetention() {
  const {name, logs} = retained, {signal} = life, wanted = Object.fromEntries(LIMITS.map(limit => [limit, typedLimit(limit)]));
  const changed = LIMITS.filter(limit => logs.some(log => log.retention[limit] !== wanted[limit]));
  const shorter = changed.some(limit => wanted[limit] && logs.some(log => wanted[limit] < (log.retention[limit] || Infinity)));
  if (!changed.length) return at('keep').close();
  if (shorter && !await confirmed(`Shorten the retention of ${name}?`,
    `Records beyond ${retention(wanted)} are deleted${logs.length > 1 ? ' in each partition' : ''}` +
    `${retained.compact && !retained.expire_keys ? ', except for current values' : ''}. This cannot be undone.`,
    'Shorten')) return;
  const sentence = `The retention of ${name} is now ${retention(wanted)}.`;
  const done = await change({path: topicPath(name, '/retention'), method: 'PATCH', doing: 'Changing…', done: () => sentence,
    json: Object.fromEntries(changed.map(limit => [limit, wanted[limit]])), failed: 'The change was refused.',
  }, (...told) => !signal.aborted && report(at('keep').open ? 'keep-told' : 'retained', ...told));
  if (!done || signal.aborted) return;
  at('keep').close();
  showRetention({retention: {...retained.retention, ...wanted}, compact: retained.compact});
  report('retained', true, sentence);
}

at('retention-change').addEventListener('click', openRetention);
at('keep-cancel').addEventListener('click', () => at('keep').close());
at('keep').addEventListener('submit', event => {
  event.preventDefault();
  changeRetention();
});
