// Makes the calls that it reads from stdin with the installed package for Node. package_case.py has the protocol.
import {execFile, execFileSync} from 'node:child_process';
import {writeSync} from 'node:fs';
import {createInterface} from 'node:readline';
import {promisify} from 'node:util';
import {Client, ClogError, DeadLetter, Retry} from 'clog-commit-log';

const snake = name => name.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`);
const camel = name => name.replace(/_./g, pair => pair[1].toUpperCase());

function plain(item) {
  if (item instanceof Buffer) return {hex: item.toString('hex')};
  if (item instanceof Date) return item / 1000;
  if (Array.isArray(item)) return item.map(plain);
  if (typeof item === 'string' && /[^\0-\x7f]/.test(item)) return plain(Buffer.from(item));
  if (item === null || typeof item !== 'object') return item ?? null;
  return Object.fromEntries(Object.entries(item).filter(([name]) => name !== 'signal')
                                                .map(([name, value]) => [snake(name), plain(value)]));
}

function rich(_, item) {
  if (item?.hex !== undefined) return Buffer.from(item.hex.repeat(item.times ?? 1), 'hex');
  return item?.date ? new Date(item.date * 1000) : item;
}

function tell(message) {
  let rest = Buffer.from(`${JSON.stringify(message)}\n`);
  while (rest.length > 0) rest = rest.subarray(writeSync(1, rest));
}

async function handle(job) {
  tell({job: plain(job)});
  const [, word, rest] = /^(\S*) ?(.*)$/s.exec(job.value.toString());
  if (word === 'wait') await promisify(execFile)('flock', ['-s', rest, 'true'], {signal: job.signal});
  if (word === 'block') execFileSync('flock', ['-s', rest, 'true']);
  if (word === 'raise') throw new RangeError(rest);
  if (word === 'exit') throw rest;
  if (word === 'later') throw new Retry(rest, {afterMs: 3_600_000});
  if (word === 'again' && job.attempt === 1) throw new Retry('', {afterMs: 0});
  if (word === 'dead') throw new DeadLetter(rest);
  if (word === 'async') await new Promise(setImmediate).then(() => tell({awaited: job.offset}));
}

let client;
const own = {
  create(options) { client = new Client(options); },
  id_window: () => client.idWindow,
  crowd: (log, length) => Promise.all(Array.from({length}, (_, number) => client.append(log, `${number}`))),
  async read(log, options) { for await (const record of client.read(log, options)) tell({record: plain(record)}); },
  work(queue, {stopped, ...options}) {
    const stop = new AbortController();
    return stopped ? client.work(queue, job => { stop.abort(); return handle(job); }, {...options, signal: stop.signal})
                   : client.work(queue, handle, options);
  },
};

process.on('SIGUSR2', () => { Date.now = () => new Date().getTime() + 300_000; });
for await (const line of createInterface({input: process.stdin})) {
  const [name, values, named] = JSON.parse(line, rich);
  const options = Object.fromEntries(Object.entries(named).map(
    ([key, value]) => (['timeout', 'limit'].includes(key) ? [`${key}Ms`, 1000 * value] : [camel(key), value])));
  try {
    tell({result: plain(await (own[name] ?? client[camel(name)].bind(client))(...values, options))});
  } catch (error) {
    tell({error: error instanceof ClogError ? [error.name, error.code, error.message, error.id ?? null]
                                            : ['Mistake', '', error.message, null]});
  }
}
