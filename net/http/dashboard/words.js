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

function duration(seconds) {
  const [number, unit] = seconds < .001 ? [seconds * 1e6, 'µs'] : seconds < 1 ? [seconds * 1000, 'ms'] : [seconds, 's'];
  return `${Number(number.toPrecision(2))} ${unit}`;
}

function size(bytes) {
  return short(bytes).replace(/\d$/, '$& ') + 'B';
}

// An age in the largest unit that divides it, as it was probably set.
function age(seconds) {
  const [length, unit] = [[86400, 'd'], [3600, 'h'], [60, 'min'], [1, 's']].find(([length]) => seconds % length === 0);
  return `${seconds / length} ${unit}`;
}

// In the largest unit of which it has at least two.
function roughAge(seconds) {
  const [length, unit] = [[86400, 'd'], [3600, 'h'], [60, 'min']].find(([length]) => seconds >= 2 * length) ?? [1, 's'];
  return `${Math.floor(seconds / length)} ${unit}`;
}

function retention({seconds, bytes, cap}) {
  const limits = [seconds && age(seconds), bytes && size(bytes), cap && 'cap ' + size(cap)];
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
