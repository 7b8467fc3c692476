// Graphs that share a time axis. The pointer or the arrow keys select a moment, and every graph shows its values.
const [LEFT, RIGHT, TOP, BOTTOM] = [52, 8, 8, 22];  // room around the lines, in pixels
const charts = [
  {id: 'jobs', scale: linear, words: shortRate, samples: () => jobSamples,
    lines: [{of: 'done', name: 'jobs done per second'}, {of: 'failed', name: 'failed attempts per second'}]},
  {id: 'throughput', scale: linear, words: short, filled: true, lines: [{of: 'records', name: 'records per second'}]},
  {id: 'latency', scale: decades, words: duration, idle: 'no appends through this member',
    lines: [{of: 'median', name: 'median'}, {of: 'slow', name: 'at the 99th percentile'}]},
  {id: 'syncs', scale: decades, words: duration, idle: 'no syncs',
    lines: [{of: 'syncMedian', name: 'median'}, {of: 'syncSlow', name: 'at the 99th percentile'}]},
];
const samplesOf = chart => chart.samples?.() ?? samples;
const STEPS_MS = [15000, 30000, 60000];  // the possible intervals between labels on the time axis
const LEAST_SPAN_MS = 60000;
const calm = matchMedia('(prefers-reduced-motion: reduce)');
const CALM_MS = 10000;
let moment = null;  // ms since 1970; null: the latest
let drawn = 0;

function shape(name, attributes, text) {
  const made = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  if (text !== undefined) made.textContent = text;
  return made;
}

// A linear scale up to a round number: returns the values of the grid lines, and a map from a value to 0..1.
function linear(values) {
  const most = Math.max(10, ...values), unit = 10 ** Math.floor(Math.log10(most));
  const top = [1, 2, 5, 10].map(times => times * unit).find(end => end >= most);
  return {marks: [0, top / 2, top], height: value => value / top};
}

// A logarithmic scale, because the slowest appends take many times as long as most.
function decades(values) {
  const low = Math.floor(Math.log10(Math.min(.001, ...values))), high = Math.ceil(Math.log10(Math.max(.01, ...values)));
  const marks = Array.from({length: high - low + 1}, (_, i) => 10 ** (low + i))
    .filter((_, i) => high - low < 5 || i % 2 === 0);  // more labels would overlap
  return {marks, height: value => (Math.log10(value) - low) / (high - low)};
}

// Splits the samples that have a value for `key` into runs without gaps in time.
function runs(samples, key) {
  const found = [];
  let before = null;
  for (const sample of samples) {
    if (sample[key] !== null && before?.to === sample.from && before[key] !== null) found.at(-1).push(sample);
    else if (sample[key] !== null) found.push([sample]);
    before = sample;
  }
  return found;
}

// Returns the gaps [from, to] in the measurements. A missing latency is no gap: the member was just idle.
function breaks(chart, now) {
  const found = [], samples = samplesOf(chart);
  let until = samples[0]?.from;
  for (const sample of samples.filter(sample => chart.idle || sample[chart.lines[0].of] !== null)) {
    found.push([until, sample.from]);
    until = sample.to;
  }
  if (samples.length) found.push([until, old ? now : samples.at(-1).to]);
  return found.filter(([from, to]) => to > from);
}

function grid(chart, {x, y, marks, width, bottom, now, span}) {
  const shapes = [];
  for (const value of marks) {
    shapes.push(shape('path', {class: 'grid', d: `M${LEFT},${y(value)}H${width - RIGHT}`}),
      shape('text', {x: LEFT - 6, y: y(value) + 4, class: 'end'}, chart.words(value)));
  }
  const step = STEPS_MS.find(ms => span / ms <= 5 && ms / span * width > 70) ?? 2 * STEPS_MS.at(-1);
  for (let time = Math.ceil((now - span) / step) * step; time <= now; time += step) {
    shapes.push(shape('path', {class: 'grid', d: `M${x(time)},${bottom}v4`}));
    const words = clock(time).slice(0, step < 60000 ? 8 : 5);
    if (x(time) > LEFT + 24 && x(time) < width - RIGHT - 16)
      shapes.push(shape('text', {x: x(time), y: bottom + 16, class: 'middle'}, words));
  }
  return shapes;
}

function gap([from, to], {x, bottom}) {
  const [left, width] = [x(from), x(to) - x(from)];
  const shapes = [shape('rect', {class: 'gap', x: left, y: TOP, width, height: bottom - TOP})];
  if (width > 64) shapes.push(shape('text', {x: left + width / 2, y: (TOP + bottom) / 2, class: 'middle'}, 'no data'));
  return shapes;
}

function curve(chart, line, i, {x, y, bottom}) {
  return runs(samplesOf(chart), line.of).flatMap(run => {
    const path = `M${x(run[0].from)},${y(run[0][line.of])}` + run.map(s => `V${y(s[line.of])}H${x(s.to)}`).join('');
    const shapes = [shape('path', {class: `line line-${i}`, d: path})];
    if (chart.filled) shapes.unshift(shape('path', {class: 'area', d: `${path}V${bottom}H${x(run[0].from)}Z`}));
    return shapes;
  });
}

// The sample at the moment; none where nothing was measured. Without a moment, a latency is the last one measured.
function chosenSample(chart) {
  const samples = samplesOf(chart);
  if (moment === null && old) return undefined;
  if (moment === null) return chart.idle && samples.findLast(sample => sample[chart.lines[0].of] !== null) || samples.at(-1);
  return samples.find(({from, to}) => from < moment && moment <= to);
}

// Shows the chart's values at the selected moment, and returns them as a sentence.
function tell(chart, section) {
  const sample = chosenSample(chart), time = clock(sample?.to ?? moment ?? Date.now());
  const missing = !sample || sample[chart.lines[0].of] === null;
  const values = chart.lines.map(line => missing ? '–' : chart.words(sample[line.of]));
  chart.lines.forEach((line, i) => { section.querySelector(`[data-of=${line.of}]`).textContent = values[i]; });
  const why = sample && chart.idle || 'no data', never = missing && moment === null && why === chart.idle;
  const when = never ? why : `at ${time}` + (missing ? ': ' + why : '');
  section.querySelector('.when').textContent = when;
  return missing ? when : chart.lines.map((line, i) => `${values[i]} ${line.name}`).join(', ') + ' ' + when;
}

// The length of the time axis: all that was measured, from LEAST_SPAN_MS to SPAN_MS.
const spanAt = now => Math.min(Math.max(now - (samples[0]?.from ?? now), LEAST_SPAN_MS), SPAN_MS);

function draw(chart, plot, now) {
  const span = spanAt(now), width = plot.clientWidth, bottom = plot.clientHeight - BOTTOM;
  const values = samplesOf(chart).flatMap(sample => chart.lines.map(line => sample[line.of]));
  const scale = chart.scale(values.filter(value => value !== null));
  const place = {width, bottom, now, span, marks: scale.marks,
    x: time => +(LEFT + Math.max(1 - (now - time) / span, 0) * (width - LEFT - RIGHT)).toFixed(1),
    y: value => +(bottom - scale.height(value) * (bottom - TOP)).toFixed(1)};
  const svg = shape('svg', {'aria-hidden': true, width, height: plot.clientHeight});
  svg.append(...grid(chart, place), ...breaks(chart, now).flatMap(pause => gap(pause, place)),
    ...chart.lines.flatMap((line, i) => curve(chart, line, i, place)));
  if (moment !== null) svg.append(shape('path', {class: 'moment', d: `M${place.x(moment)},${TOP}V${bottom}`}));
  plot.replaceChildren(svg);
}

function speak(plot, words, now) {
  plot.setAttribute('aria-valuenow', Math.round(Math.max((moment ?? now) - now, -SPAN_MS) / 1000));
  plot.setAttribute('aria-valuetext', words);
}

// Redraws all graphs. If the user prefers reduced motion, lines move only every CALM_MS, or if `reason` is true.
function drawAll(reason) {
  const now = Date.now(), still = !reason && calm.matches && now - drawn < CALM_MS;
  if (moment < now - SPAN_MS) moment = null;
  if (!still) drawn = now;
  for (const chart of charts.filter(({id}) => !at(id).hidden)) {
    const section = at(chart.id), plot = section.querySelector('.plot'), words = tell(chart, section);
    // A graph that would have no line shrinks to its heading, which says why.
    const empty = Boolean(chart.idle) && samples.every(sample => sample[chart.lines[0].of] === null);
    const appears = plot.hidden && !empty;
    plot.hidden = section.querySelector('.values').hidden = empty;
    if (!empty && (!still || appears)) draw(chart, plot, now);
    // Do not update the focused graph's description, which a screen reader may be reading.
    if (document.activeElement !== plot) speak(plot, words, now);
  }
}

function choose(time) {
  moment = time;
  drawAll(true);
}

function step(chart, event) {
  const samples = samplesOf(chart);
  const steps = {ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1, PageUp: 30, PageDown: -30,
    Home: -Infinity, End: Infinity};
  if (!(event.key in steps) || !samples.length) return;
  event.preventDefault();
  const i = moment === null ? samples.length - 1 : samples.findLastIndex(sample => sample.from < moment);
  const {from, to} = samples[Math.min(Math.max(i + steps[event.key], 0), samples.length - 1)];
  choose((from + to) / 2);  // each answer shifts the samples by a few ms
  speak(event.target, tell(chart, at(chart.id)), Date.now());
}

function point(event) {
  const box = event.currentTarget.getBoundingClientRect();
  const part = (event.clientX - box.left - LEFT) / (box.width - LEFT - RIGHT);
  choose(Date.now() - (1 - Math.min(Math.max(part, 0), 1)) * spanAt(Date.now()));
}

for (const chart of charts) {
  const plot = at(chart.id).querySelector('.plot');
  plot.addEventListener('pointermove', point);
  plot.addEventListener('pointerdown', point);
  plot.addEventListener('pointerleave', () => choose(null));
  plot.addEventListener('keydown', event => step(chart, event));
  plot.addEventListener('blur', () => choose(null));
}
// Observe one plot and not all of #charts, whose height changes with drawing.
new ResizeObserver(() => drawAll(true)).observe(at('throughput').querySelector('.plot'));
