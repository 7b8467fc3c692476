// Runs a handler for the jobs that leases.js takes. Each slot is a channel, with a job going one way and its result the
// other.
import {once} from 'node:events';
import {inspect} from 'node:util';
import {MessageChannel, Worker} from 'node:worker_threads';
import {DeadLetter, Refused, Retry} from './errors.js';
import {decode} from './records.js';
/** @import {Job} from './clog.d.ts' */
/** @import {Members, Settings} from './members.js' */

/**
 * @typedef {{word: string, details?: object}} Result
 * @typedef {{warning: string} | {error: [message: string, code: string, status: number]}} Notice
 * @typedef {{settings: Settings, reader: string, limitMs: number, slots: import('node:worker_threads').MessagePort[],
 *            stop: Int32Array}} Plan
 */

const REASON_MAX = 200;
const SIGNALS = ['SIGTERM', 'SIGINT'];

/**
 * @param {(job: Job) => unknown} handler @param {{body: string, attempt: number}} taken @param {number} limitMs
 * @param {Members['warn']} warn @returns {Promise<Result>}
 */
async function run(handler, {body, attempt}, limitMs, warn) {
  const limit = new AbortController(), job = {...decode(body), attempt, signal: limit.signal};
  const {promise: expired, reject} = Promise.withResolvers();
  const timer = setTimeout(() => {
    const error = new Error(`the handler did not finish within ${limitMs / 1000} s`);
    reject(error); // first, so that a handler which returns at the abort does not count as done
    limit.abort(error);
  }, limitMs);
  try {
    await Promise.race([expired, handler(job)]);
    return {word: 'ok'};
  } catch (error) {
    const chosen = error instanceof Retry || error instanceof DeadLetter;
    const reason = (chosen ? error.message : error instanceof Error ? `${error}` : inspect(error)).slice(0, REASON_MAX);
    if (!chosen) warn(`attempt ${attempt} of job ${job.offset} has failed:`, error);
    if (error instanceof DeadLetter) return {word: 'fail', details: {reason, final: true}};
    return {word: 'retry', details: {reason, pause_ms: error instanceof Retry ? error.afterMs : undefined}};
  } finally {
    clearTimeout(timer);
  }
}

/**
 * @param {Members} members @param {string} reader @param {(job: Job) => unknown} handler
 * @param {number} jobs @param {number} limitMs @param {AbortSignal} [signal]
 */
export async function work({settings, warn}, reader, handler, jobs, limitMs, signal) {
  if (signal?.aborted) return;
  const stop = new Int32Array(new SharedArrayBuffer(4));
  const slots = Array.from({length: jobs}, () => {
    const {port1, port2} = new MessageChannel();
    port1.on('message', async taken => port1.postMessage(await run(handler, taken, limitMs, warn)));
    return port2;
  });
  /** @type {Plan} */
  const workerData = {settings, reader, limitMs, slots, stop};
  const thread = new Worker(new URL('./leases.js', import.meta.url), {workerData, transferList: slots, execArgv: []});
  /** @type {Refused | undefined} */
  let failure;
  thread.on('message', (/** @type {Notice} */ notice) => {
    if ('warning' in notice) warn(notice.warning);
    else failure = new Refused(...notice.error);
  });
  // The first signal removes the listeners, so the second has its usual effect.
  const halt = () => {
    Atomics.store(stop, 0, 1);
    signal?.removeEventListener('abort', halt);
    for (const name of SIGNALS) process.off(name, halt);
  };
  if (signal) signal.addEventListener('abort', halt);
  else for (const name of SIGNALS) process.on(name, halt);
  await once(thread, 'exit').finally(halt);
  if (failure) throw failure;
}
