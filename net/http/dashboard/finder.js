// Runs a search: reads the logs' records, and keeps the earliest matches. search.js shows it.
const MATCHES_MAX = 1000;   // that a search shows. It keeps at most twice as many, whatever it reads
const LABEL_MAX = 100;      // characters of a host or a file that are shown
const SEARCH_LANES = 3;     // logs that are read at once: a browser has six connections, and the status needs some
const SEARCH_STEP = 100000; // records in one request
const SEARCH_TURN_MS = 30;  // after so much work the page gets to draw, and to handle a click

// A time in the form that records have it, which sorts as text.
const recordTime = ms => new Date(ms).toISOString().replace('Z', '000000Z');

// Lets other tasks run. A timer would do, but browsers slow timers down in hidden tabs.
function nextTask() {
  const {port1, port2} = new MessageChannel();
  port2.postMessage(null);
  return new Promise(resolve => port1.onmessage = resolve).then(() => port1.close());
}

// The value of a record's last header of that name, for display; '' if it has none.
function labelOf(headers = [], wanted) {
  const value = headers.findLast(({name}) => name === wanted)?.value;
  const text = plain(new TextDecoder().decode(bytesOf(value ?? ''))).replace(/[\n\t]/g, '·');
  return text.length > LABEL_MAX ? text.slice(0, LABEL_MAX) + '…' : text;
}

class Search {
  sources = [];
  rows = [];          // {place, time, log, offset, host, file, key, text}; `place` sorts them, and is unique
  bound = null;       // the place of the first match that does not fit; null: all fit so far
  notes = new Map();  // why the result may be incomplete: the names of the logs, by a key of SEARCH_NOTES
  scanned = 0;        // records
  total = 0;          // records that are expected
  ranged = false;     // all sources have their offsets
  rested = 0;         // when other tasks last ran

  // query is {logs, text, since, until, written, after}, with times in ms. Only matches past the place `after` count.
  constructor(query) {
    this.query = query;
    this.pattern = patternOf(query.text);
    this.ascii = /^[ -~]*$/.test(query.text);
    [this.since, this.until] = [query.since, query.until].map(recordTime);
  }

  note(kind, name) {
    if (!this.notes.has(kind)) this.notes.set(kind, new Set());
    this.notes.get(kind).add(name);
  }

  // Sorts the matches, and drops those that do not fit.
  settle() {
    this.rows.sort((a, b) => a.place < b.place ? -1 : 1);
    this.bound = this.rows[MATCHES_MAX]?.place ?? this.bound;
    this.rows.splice(MATCHES_MAX);
  }

  // Whether a key or value in base64 has the text. Decoding UTF-8 takes most of the time, and ASCII is found without it.
  isIn(value) {
    return Boolean(value) && this.pattern.test(this.ascii ? atob(value) : new TextDecoder().decode(bytesOf(value)));
  }

  take(log, {offset, time: appended, producer_time: produced, key, value, headers}) {
    const time = this.query.written && produced || appended;
    if (time < this.since || time > this.until || this.pattern && !this.isIn(value) && !this.isIn(key)) return;
    const place = `${time} ${log} ${String(offset).padStart(19, '0')}`;
    if (place <= this.query.after || this.bound && place > this.bound) return;
    const show = bytes => excerpt(bytes, this.pattern) ?? excerpt(bytes);
    // The copy frees the record: a part of a string keeps all of that string in memory.
    this.rows.push(structuredClone({place, time, log, offset, host: labelOf(headers, 'clog.host'),
      file: labelOf(headers, 'clog.file'), key: key && show(key), text: value === null ? null : show(value)}));
    if (this.rows.length >= (this.bound ? 2 * MATCHES_MAX : MATCHES_MAX + 1)) this.settle();
  }

  // Whether neither this record nor a later one of its log can be shown. A written time may come at any place.
  isPast({time}) {
    return !this.query.written && (time > this.until || this.bound !== null && time > this.bound);
  }

  // Reads one answer, and advances the source. Returns false if the answer broke off.
  async readStep(source, signal) {
    // The member's guess at the range's end may be too early, so only a record past the range ends it.
    const to = Math.min(source.next + SEARCH_STEP, source.next <= source.stop ? source.stop + 1 : Infinity, source.end);
    const query = new URLSearchParams({from: source.next, limit: to - source.next, ...source.identity});
    const {body} = await ask(`/v1/logs/${source.name}/records?${query}`, signal);
    try {
      for await (const some of lines(body)) {
        signal.throwIfAborted();
        for (const line of some) {
          const told = JSON.parse(line);
          if (this.isPast(told)) {
            source.next = source.end;
            return true;
          }
          this.take(source.name, told);
          source.next = told.offset + 1;
          this.scanned++;
        }
        if (performance.now() - this.rested < SEARCH_TURN_MS) continue;
        await nextTask();
        this.rested = performance.now();
      }
    } catch {
      signal.throwIfAborted();
    }
    return source.next >= to;
  }

  // A trim or a removal only breaks the answer off. The next request then gets the reason.
  async read(source, signal) {
    for (let failures = 0; source.next < source.end;) {
      const from = source.next;
      try {
        failures = await this.readStep(source, signal) || source.next > from ? 0 : failures + 1;
        if (failures > 1) return this.note('broken', `${source.name} at record ${from}`);
      } catch (error) {
        if (error.status !== 410) throw error;
        const left = await findOffsets(source, 0, signal).catch(error => { if (error.status !== 410) throw error; });
        if (!(left?.first > from)) return this.note('removed', source.name);
        this.note('trimmed', source.name);
        source.next = left.first;
      }
    }
  }

  // The part of the work that is done, from 0 to 1.
  progress() {
    const left = this.sources.reduce((sum, {next, stop}) => sum + Math.max(stop - next, 0), 0);
    return this.total ? 1 - left / this.total : 1;
  }

  // After an error some requests may still run, so the caller must abort the signal.
  async run(signal) {
    const forEach = (sources, work) => {
      const shared = sources.values();
      const lane = async () => { for (const source of shared) await work(source); };
      return Promise.all(Array.from({length: SEARCH_LANES}, lane));
    };
    await forEach(await findSources(this, signal), source => findRange(this, source, signal)
      .then(() => this.sources.push(source), error => dropSource(this, source, error)));
    this.total = this.sources.reduce((sum, {next, stop}) => sum + stop - next, 0);
    this.ranged = true;
    await forEach(this.sources, source => this.read(source, signal));
  }
}
