// The client's calls, which clog.d.ts describes. Each makes a request, and says whether it is safe to repeat.
import {randomUUID} from 'node:crypto';
import {readFileSync} from 'node:fs';
import {resolve} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {ClogError, Refused} from './errors.js';
import {lines, Members, PAUSE_MS, VERDICT_WAIT_MS} from './members.js';
import {decode, encode, refuseOthers, timeText, toBytes} from './records.js';
import {work} from './worker.js';
/** @import * as Api from './clog.d.ts' */
/** @import {Request} from './members.js' */

export {ClogError, DeadLetter, Refused, Retry, UnknownOutcome} from './errors.js';

const JOBS_MAX = 1024;
const CALLS_MAX = 64; // at once, each on a connection of its own; further ones wait for their turn
const TIMER_MS_MAX = 2 ** 31 - 1;
const IDS_OFF = 'ids are off in this cluster: they prevent no duplicates, and unknown outcomes are not retried';

/** @param {string} log */
function logPath(log) {
  // A member decodes the path before it splits it.
  if (log.includes('/')) throw new TypeError(`invalid name of a log: '${log}'`);
  return `/v1/logs/${encodeURIComponent(log)}`;
}

/** @param {string} log @param {Api.Data} key */
function keyPath(log, key) {
  const escape = (/** @type {string} */ byte) => `%${Buffer.from(byte, 'latin1').toString('hex')}`;
  return `${logPath(log)}/keys/?name=${toBytes(key).toString('latin1').replace(/[^\w.-]/g, escape)}`;
}

/** @param {unknown} error @param {string[]} codes */
function unlessRefused(error, ...codes) {
  if (error instanceof Refused && codes.includes(error.code)) return null;
  throw error;
}

/** @implements {Api.Client} */
export class Client {
  /** @type {number | null} */
  idWindow = null;
  #members;
  #calls = 0;
  /** @type {((value: void) => void)[]} */
  #waiting = [];

  /** @param {Api.ClientOptions} [options] */
  constructor({urls = process.env.CLOG_URLS ?? '', caFile = process.env.CLOG_CA_FILE, token, tls,
               tokenFile = process.env.CLOG_TOKEN_FILE, timeoutMs = 120_000,
               onWarning = (message, ...cause) => console.warn('clog: %s', message, ...cause), ...others} = {}) {
    refuseOthers(others);
    if (typeof urls === 'string') urls = urls.split(/[,\s]+/).filter(Boolean);
    if (urls.length === 0) throw new TypeError('no members: set CLOG_URLS to https://HOST:PORT,..., or pass the URLs');
    if (!(timeoutMs > 0)) throw new RangeError('invalid timeoutMs: expected a number above 0');
    this.#members = new Members({urls, token, timeoutMs, tokenFile: tokenFile ? resolve(tokenFile) : undefined,
                                 tls: {ca: caFile ? readFileSync(caFile) : undefined, ...tls}}, onWarning);
  }

  /** @param {Request} request */
  async #call(request) {
    const end = performance.now() + this.#members.settings.timeoutMs;
    if (this.#calls++ >= CALLS_MAX) await new Promise(turn => this.#waiting.push(turn));
    try {
      const timeoutMs = end - performance.now();
      if (timeoutMs <= 0) throw new Refused('timed out waiting for earlier calls of this client', 'BUSY');
      return await this.#members.call({...request, timeoutMs});
    } finally {
      this.#calls--;
      this.#waiting.shift()?.();
    }
  }

  /** @type {Api.Client['append']} */
  async append(log, value, {id, atLeastOnce, ...attributes} = {}) {
    if (value === null || Object.keys(attributes).length > 0) {
      return this.appendBatch(log, [{...attributes, value}], {id, atLeastOnce});
    }
    return this.#append(log, toBytes(value), 'application/octet-stream', {id, atLeastOnce});
  }

  /** @type {Api.Client['appendBatch']} */
  async appendBatch(log, messages, options = {}) {
    if (typeof messages === 'string') throw new TypeError('expected a list of records');
    return this.#append(log, Buffer.from([...messages].map(encode).join('')), 'application/x-ndjson', options);
  }

  /** @param {string} log @param {Buffer} body @param {string} type @param {Api.AppendOptions} options */
  async #append(log, body, type, {id = randomUUID(), atLeastOnce, ...others}) {
    refuseOthers(others);
    if (!/^[^\0-\x1f\x7f]+$/.test(toBytes(id).toString())) {
      throw new TypeError(`invalid id ${JSON.stringify(id)}: expected a text without control characters`);
    }
    const headers = {'Content-Type': type, 'Idempotency-Key': toBytes(`"${id}"`).toString('latin1')};
    const request = {method: 'POST', path: `${logPath(log)}/records`, body, headers};
    try {
      let answer;
      if (atLeastOnce) {
        answer = await this.#call({...request, waitsForSpace: true});
      } else if (this.idWindow !== 0) {
        // These refusals mean that ids are off, or that the member is too old for ?once.
        answer = await this.#call({...request, path: `${request.path}?once=true`, repeat: 'with id'})
                   .catch(error => unlessRefused(error, 'IDS_OFF', 'INVALID_REQUEST'));
      }
      answer ??= await this.#call({...request, repeat: 'never', waitMs: VERDICT_WAIT_MS});
      const window = Number(answer.response.headers['clog-id-window'] ?? 0);
      if (window === 0 && this.idWindow !== 0 && !atLeastOnce) this.#members.warn(IDS_OFF);
      this.idWindow = window;
      return Number(JSON.parse(answer.body).offset);
    } catch (error) {
      throw error instanceof ClogError ? Object.assign(error, {id}) : error;
    }
  }

  /** @type {Api.Client['read']} */
  async *read(log, {start, since, follow = false, signal, ...others} = {}) {
    refuseOthers(others);
    const members = this.#members, query = new URLSearchParams(), givesUp = follow ? () => false : undefined;
    if (start !== undefined) query.set('from', `${start}`);
    if (since !== undefined) query.set('since', timeText(since));
    let offset = -1, end = -1, heard = performance.now();
    // A tail skips trimmed records, and stays silent at a member that is cut off. So after any event or silence a range
    // follows, which a leader must confirm, and which fails with the right error.
    for (let ranges = true; ; ranges = !follow || !ranges) {
      const began = performance.now(), before = offset;
      const path = `${logPath(log)}/${ranges ? 'records' : 'tail'}${query.size > 0 ? '?' : ''}${query}`;
      const answer = await members.call({method: 'GET', path, streams: true, signal, givesUp});
      if (ranges) {
        const {headers} = answer.response;
        offset = Number(headers['clog-first-offset']);
        if (follow || end < 0) end = Number(headers['clog-next-offset']);
        query.delete('since');
        query.set('id', `${headers['clog-log-id']}`);
        query.set('cluster', `${headers['clog-cluster']}`);
      }
      let broken;
      try {
        reading: for await (const some of lines(answer)) {
          for (const line of some) {
            if (line.startsWith('event:') || (offset === end && !follow) || signal?.aborted) break reading;
            if (!/^(data: )?\{/.test(line)) continue;
            const record = decode(line.slice(line.indexOf('{')));
            offset = record.offset + 1;
            yield record;
            heard = performance.now();
          }
        }
      } catch (error) {
        if (!(error instanceof ClogError)) throw error;
        broken = error;
      }
      signal?.throwIfAborted();
      query.set('from', `${offset}`);
      if (ranges && offset < end) {
        broken ??= new Refused(`${answer.member.url}: the answer was cut short`, 'MEMBER_FAILED');
        if (!follow && performance.now() - heard > members.settings.timeoutMs) {
          throw new Refused(`cannot read the record at offset ${offset}: ${broken.message}`, broken.code);
        }
        members.failed(answer.member, broken);
        if (offset === before) { // a range cannot say why it breaks, but a request for the one record does
          const one = `${logPath(log)}/records/${offset}?id=${query.get('id')}&cluster=${query.get('cluster')}`;
          await members.call({method: 'GET', path: one, signal, givesUp});
        }
      } else if (!follow) {
        return;
      }
      if (offset === before && (!ranges || broken)) await sleep(Math.max(began + PAUSE_MS - performance.now(), 0));
    }
  }

  /** @type {Api.Client['get']} */
  async get(log, key) {
    const answer = await this.#call({method: 'GET', path: keyPath(log, key), headers: {Accept: 'application/json'}})
                     .catch(error => unlessRefused(error, 'NO_SUCH_KEY'));
    return answer && {...decode(answer.body), tag: `${answer.response.headers.etag}`.replace('-json', '')};
  }

  /** @type {Api.Client['put']} */
  async put(log, key, value, condition = {}) {
    const {response} = await this.#change({method: 'PUT', path: keyPath(log, key), body: toBytes(value)}, condition);
    return `${response.headers.etag}`;
  }

  /** @type {Api.Client['delete']} */
  async delete(log, key, condition = {}) {
    await this.#change({method: 'DELETE', path: keyPath(log, key)}, condition);
  }

  /**
   * Only a tag makes a repeat safe. Without one, it could undo the change of another client.
   * @param {Request} request @param {Api.Condition} condition
   */
  #change(request, condition) {
    const {ifTag, ...others} = condition;
    refuseOthers(others);
    if (ifTag == null) {
      const headers = 'ifTag' in condition ? {'If-None-Match': '*'} : undefined;
      return this.#call({...request, headers, repeat: 'never', waitMs: VERDICT_WAIT_MS});
    }
    if (!/^"[\w-]+"$/.test(ifTag)) throw new TypeError(`invalid tag '${ifTag}': expected one from get or put`);
    return this.#call({...request, headers: {'If-Match': ifTag}});
  }

  /** @type {Api.Client['work']} */
  async work(queue, handler, {jobs = 1, limitMs = 3_600_000, signal, ...others} = {}) {
    refuseOthers(others);
    const [, log, reader] = /^([^/]+)\/([^/]+)$/.exec(queue) ?? [];
    if (!log) throw new TypeError(`invalid queue '${queue}': expected LOG/READER, such as 'mail/workers'`);
    if (!(jobs >= 1 && jobs <= JOBS_MAX && limitMs > 0)) {
      throw new RangeError(`invalid jobs or limitMs: expected 1 to ${JOBS_MAX} jobs, and a limit above 0`);
    }
    if (typeof handler !== 'function') throw new TypeError('the handler is not a function');
    const path = `${logPath(log)}/readers/${encodeURIComponent(reader)}`;
    await work(this.#members, path, handler, jobs, Math.min(limitMs, TIMER_MS_MAX), signal);
  }
}
