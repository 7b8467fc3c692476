// Numbers and times as people read them.
const clockWords = new Intl.DateTimeFormat('en-GB', {hour: '2-digit', minute: '2-digit', second: '2-digit'});
const dayWords = new Intl.DateTimeFormat('en-GB', {day: 'numeric', month: 'short'});
const fullWords = new Intl.DateTimeFormat('en-GB', {day: 'numeric', month: 'short', year: 'numeric', hour: '2-digit',
  minute: '2-digit', second: '2-digit', fractionalSecondDigits: 3, timeZoneName: 'short'});
const numberWords = new Intl.NumberFormat('en');

const clock = time => clockWords.format(time);
const isToday = time => time.toDateString() === new Date().toDateString();
const dayAndClock = time => (isToday(time) ? '' : dayWords.format(time) + ' ') + clock(time);

function short(number) {
  const units = ['', ' k', ' M', ' G', ' T', ' P'];
  let unit = 0;
  while (number >= 999.5 && unit < units.length - 1) { number /= 1000; unit++; }
  return (number >= 10 && !unit ? Math.round(number) : Number(number.toPrecision(3))) + units[unit];
}

const shortRate = rate => short(Math.ceil(10 * rate) / 10);

function duration(seconds) {
  const [number, unit] = seconds < .001 ? [seconds * 1e6, 'µs'] : seconds < 1 ? [seconds * 1000, 'ms'] : [seconds, 's'];
  return `${Number(number.toPrecision(2))} ${unit}`;
}

function size(bytes) {
  return short(bytes).replace(/\d$/, '$& ') + 'B';
}

// Settings are shown as people type them, and exactly as service_duration_print and service_size_print do.
function exactTime(seconds) {
  const ms = Math.round(seconds * 1000);
  const [length, unit] = [[864e5, 'd'], [36e5, 'h'], [6e4, 'm'], [1000, 's'], [1, 'ms']].find(([length]) => ms % length === 0);
  return ms / length + unit;
}

function exactSize(bytes) {
  const units = [...'KMGTP'].flatMap((letter, i) =>
    [[1000 ** (i + 1), (i ? letter : 'k') + 'B'], [1024 ** (i + 1), letter + 'iB']]);
  const [length, unit] = units.findLast(([length]) => bytes % length === 0) ?? [1, 'B'];
  return bytes / length + unit;
}

// Formats an age in the largest unit that gives at least 2.
function roughAge(seconds) {
  const [length, unit] = [[86400, 'd'], [3600, 'h'], [60, 'm']].find(([length]) => seconds >= 2 * length) ?? [1, 's'];
  return Math.floor(seconds / length) + unit;
}

function retention({seconds, bytes, cap}) {
  const limits = [seconds && exactTime(seconds), bytes && exactSize(bytes), cap && 'cap ' + exactSize(cap)];
  return limits.filter(Boolean).join(', ') || 'unlimited';
}

function count(number, thing) {
  return `${numberWords.format(number)} ${thing}${number === 1 ? '' : 's'}`;
}

function sentence(text) {
  return text && text[0].toUpperCase() + text.slice(1) + '.';
}

// Rising numbers, with runs joined: "0–2, 5".
function ranges(numbers) {
  const runs = [];
  for (const number of numbers.toSorted((a, b) => a - b)) {
    if (runs.at(-1)?.[1] === number - 1) runs.at(-1)[1] = number;
    else runs.push([number, number]);
  }
  return runs.map(([first, last]) => first === last ? first : `${first}–${last}`).join(', ');
}

function list(names) {
  return names.length < 2 ? names.join() : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
