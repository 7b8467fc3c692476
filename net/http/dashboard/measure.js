// The samples that the graphs show. The member takes them; the page only places them on its own clock.
const SPAN_MS = 5 * 60 * 1000;  // the longest time that the graphs show
// {from, to, records, median, slow, syncMedian, syncSlow}: ms since 1970, records a second, and seconds. null: not known.
let samples = [];
let earlier = [];  // samples from before the member restarted, which it has lost

// The member's samples for what the page shows. A log or topic that does not exist has none.
async function findSamples(signal) {
  const query = new URLSearchParams(topicName !== null ? {topic: topicName} : logName !== null ? {log: logName} : {});
  const found = await askJson('/v1/history' + (query.size ? '?' + query : ''), signal).catch(error => {
    if (![400, 404].includes(error.status)) throw error;
    return {samples: []};
  });
  const now = Date.now();
  return found.samples.map(({age_ms, span_ms, records, append_seconds: append, sync_seconds: sync}) => ({
    from: now - age_ms - span_ms, to: now - age_ms, records: records === undefined ? null : 1000 * records / span_ms,
    median: append?.median ?? null, slow: append?.p99 ?? null,
    syncMedian: sync?.median ?? null, syncSlow: sync?.p99 ?? null}));
}

function keepSamples(fresh, restarted) {
  const now = Date.now();
  if (restarted) earlier = samples;
  earlier = earlier.filter(({to}) => to > now - SPAN_MS && to <= (fresh[0]?.from ?? now));
  samples = [...earlier, ...fresh.filter(({to}) => to > now - SPAN_MS)];
}
