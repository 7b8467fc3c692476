// The thread that takes a worker's jobs, renews their leases and reports the results. It has an event loop of its own,
// so a handler that blocks the main one loses no job.
//
// A lease is at the member that answered last, and outlasts that member by only 3 s. So requests with a receipt leave a
// silent member after a second.
import {once} from 'node:events';
import {setTimeout as sleep} from 'node:timers/promises';
import {parentPort, workerData} from 'node:worker_threads';
import {ClogError} from './errors.js';
import {Members} from './members.js';
/** @import {MessagePort} from 'node:worker_threads' */
/** @import {Notice, Plan, Result} from './worker.js' */

const RENEW_MS = 500;
const LEASE_WAIT_MS = 1000;
const TAKE_S = 2; // short, because a stop waits for it
const headers = {'Accept': 'application/json', 'Content-Type': 'application/json'};

const {settings, reader, limitMs, slots, stop} = /** @type {Plan} */ (workerData);
const tell = (/** @type {Notice} */ notice) => parentPort?.postMessage(notice);
const members = new Members(settings, warning => tell({warning}));
const stops = () => Atomics.load(stop, 0) !== 0;

/** @param {string} receipt @param {Result} result @param {(spentMs: number) => boolean} givesUp */
function say(receipt, {word, details}, givesUp) {
  const path = `${reader}/${word}?receipt=${receipt}`, body = details && Buffer.from(JSON.stringify(details));
  return members.call({method: 'POST', path, headers, body, givesUp, waitMs: LEASE_WAIT_MS, waitsForSpace: true});
}

/**
 * Even JOB_LOST does not end the renewals: an abandoned one may have overtaken this one.
 * @param {MessagePort} slot @param {string} receipt @returns {Promise<Result>}
 */
async function awaitResult(slot, receipt) {
  const end = performance.now() + limitMs;
  let done = false;
  const result = once(slot, 'message').finally(() => { done = true; });
  const ends = () => done || performance.now() > end;
  while (!await Promise.race([result, sleep(RENEW_MS, null, {ref: false})]) && !ends()) {
    await say(receipt, {word: 'working'}, ends).catch(() => {});
  }
  return (await result)[0];
}

/** @param {MessagePort} slot */
async function serve(slot) {
  try {
    while (!stops()) {
      const {response, body} = await members.call(
        {method: 'POST', path: `${reader}/take?wait=${TAKE_S}`, headers, waitsForSpace: true, givesUp: stops});
      if (response.statusCode !== 200) continue;
      const receipt = String(response.headers['clog-receipt']), offset = response.headers['clog-offset'];
      slot.postMessage({body, attempt: Number(response.headers['clog-attempt'])});
      const result = await awaitResult(slot, receipt);
      await say(receipt, result, spentMs => stops() && spentMs > settings.timeoutMs).catch(({message}) => {
        tell({warning: `the result of job ${offset} was not confirmed, so it may come again: ${message}`});
      });
    }
  } catch (error) {
    if (!(error instanceof ClogError)) throw error;
    if (!Atomics.exchange(stop, 0, 1)) tell({error: [error.message, error.code, error.status]});
  } finally {
    slot.close();
  }
}

await Promise.all(slots.map(serve));
