// Throughput and latency, from the difference between two looks at the member.
const SPAN_MS = 5 * 60 * 1000;  // that the graphs show
const RECENT_MS = 10000;        // whose appends the latency is of
const CLOSE_MS = 300;           // two looks that are closer tell nothing of the rate
// {from, to, records, median, slow}: ms since 1970; records a second; seconds that appends took, null without any.
let samples = [];
let looks = [];                 // the last ones, without a break

// The cumulative counts of a histogram in Prometheus' text, by their upper bounds.
function histogram(text, name) {
  const counts = new Map();
  for (const [, bound, count] of text.matchAll(new RegExp(`^${name}_bucket\\{(?:.*,)?le="([^"]+)".*\\} (\\d+)`, 'gm')))
    counts.set(bound === '+Inf' ? Infinity : Number(bound), Number(count));
  return counts;
}

// The time below which so large a part of the appends between two looks took; null without any.
function quantile(before, now, part) {
  const bounds = [...now.keys()];
  const grown = bounds.map(bound => now.get(bound) - (before.get(bound) ?? 0));
  if (!before.size || !(grown.at(-1) > 0)) return null;
  const rank = part * grown.at(-1), i = grown.findIndex(count => count >= rank);
  const [low, below] = i ? [bounds[i - 1], grown[i - 1]] : [0, 0];
  return bounds[i] === Infinity ? low : low + (bounds[i] - low) * (rank - below) / (grown[i] - below);
}

// asked: when, as {time, ticks}, by the clock and by the steady one.
function measure(asked, status, metrics) {
  const appends = histogram(metrics, 'clog_append_seconds');
  const now = {...asked, log: status.log_id, next: status.next_offset, started: status.started, appends};
  if (looks.at(-1)?.started !== now.started) looks = [];
  const before = looks.at(-1);
  if (before) {
    // While a computer sleeps its steady clock may stand still.
    const ms = Math.max(now.time - before.time, now.ticks - before.ticks);
    if (ms < CLOSE_MS) return;
    const grown = now.log === before.log ? Math.max(now.next - before.next, 0) : NaN;
    const records = logName === null ? totalRate : Number.isNaN(grown) ? null : 1000 * grown / ms;
    samples.push({from: before.time, to: now.time, records,
      median: quantile(looks[0].appends, now.appends, .5), slow: quantile(looks[0].appends, now.appends, .99)});
  }
  looks = [...looks.filter(look => now.time - look.time < RECENT_MS), now];
  samples = samples.filter(sample => sample.to > now.time - SPAN_MS && sample.to <= now.time);
}
