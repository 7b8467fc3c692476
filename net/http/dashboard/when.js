// Points in time as people type them. The page parses a search's times itself, because a link needs them as absolute
// times, and because "14:00" must mean what the page shows as 14:00, whatever the member's zone.
const AGE_UNITS = [[/^ms$/, 1], [/^(s|secs?|seconds?)$/, 1000], [/^(m|mins?|minutes?)$/, 6e4],
  [/^(h|hrs?|hours?)$/i, 36e5], [/^(d|days?)$/i, 864e5], [/^(w|weeks?)$/i, 7 * 864e5], [/^(y|years?)$/i, 365 * 864e5]];
const LATEST_MS = Date.UTC(2500, 0);  // clog's nanoseconds since 1970 end soon after
const DAY_AND_CLOCK = new RegExp('^(?:(today|yesterday)|(\\d{4})-?(\\d\\d)-?(\\d\\d))?[T ]?' +
  '(?:([01]?\\d|2[0-3]):([0-5]\\d)(?::([0-5]\\d(?:\\.\\d+)?))? ?(Z|UTC|GMT|[+-]\\d\\d(?::?[0-5]\\d)?)?)?$', 'i');

// "1h 30m" or "2 days ago" in ms; NaN for anything else.
function parseAge(text) {
  let ms = 0;
  const rest = text.replace(/^-| ago$/g, '').replace(/(\d+(?:\.\d+)?) ?([a-z]+) ?/gi, (_, number, unit) => {
    ms += number * AGE_UNITS.find(([names]) => names.test(unit))?.[1];
    return '';
  });
  return rest || !/\d/.test(text) ? NaN : ms;
}

// How many ms a zone such as "Z" or "+01:00" is ahead of UTC.
function parseZone(zone) {
  const [, sign, hours = 0, minutes = 0] = /^([+-])(\d\d):?(\d\d)?$/.exec(zone) ?? [];
  return (sign === '-' ? -1 : 1) * (hours * 36e5 + minutes * 6e4);
}

// A date, a time of day, or both. As in all of clog, a date without a zone is UTC, and the others are local.
function parseDayAndClock(text, now) {
  const [found, word, year, month, day, hour = 0, minute = 0, second = 0, zone] = DAY_AND_CLOCK.exec(text) ?? [];
  if (!found || /^t$/i.test(found)) return NaN;
  const back = word?.toLowerCase() === 'yesterday' ? 1 : 0, ahead = parseZone(zone ?? 'Z');
  const ms = Math.round(second * 1e9) / 1e6;
  if (!year && !zone) {
    const local = new Date(now);
    local.setDate(local.getDate() - back);
    return local.setHours(hour, minute, 0, 0) + ms;
  }
  const midnight = new Date(year ? Date.UTC(year, month - 1, day) : now + ahead - back * 864e5);
  if (year && !midnight.toISOString().startsWith(`${year}-${month}-${day}`)) return NaN;
  return midnight.setUTCHours(hour, minute, 0, 0) + ms - ahead;
}

// A time in ms since 1970, perhaps with a fraction; NaN if it is invalid.
function parseWhen(text, now) {
  const [, seconds, fraction = ''] = /^@?(\d{10})(?:\.(\d+)|(?:\d{3}){0,3})$/.exec(text) ?? [];
  const ms = seconds ? 1000 * Number(`${seconds}.${fraction || text.replace('@', '').slice(10)}`)
    : /^now$/i.test(text) ? now : parseAge(text) >= 0 ? now - parseAge(text) : parseDayAndClock(text, now);
  return ms < LATEST_MS ? Math.max(ms, 0) : NaN;
}

// A time that means the same everywhere, in the browser's zone: "2026-12-18 14:00:00+01:00".
function pinned(ms) {
  const ahead = -Math.round(new Date(ms).getTimezoneOffset());
  const zone = ahead ? (ahead < 0 ? '-' : '+') + new Date(Math.abs(ahead) * 6e4).toISOString().slice(11, 16) : 'Z';
  return new Date(ms + ahead * 6e4).toISOString().replace('T', ' ').replace(/(\.000)?Z$/, zone);
}

// The present by the member's clock, which gives records their times. Its header Date has only whole seconds, so the
// browser's clock counts while it agrees with that.
async function memberNow(signal) {
  const told = Date.parse((await ask('/livez', signal)).headers.get('Date')), own = Date.now() + 1;
  return Number.isNaN(told) || own >= told && own < told + 2000 ? own : told + 1000;
}
