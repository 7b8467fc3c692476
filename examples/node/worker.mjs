#!/usr/bin/env node
// Takes jobs from a queue, one at a time, until SIGTERM or SIGINT. ../README.md describes the environment.
import {readFileSync} from 'node:fs';
import https from 'node:https';
import {buffer} from 'node:stream/consumers';
import {setTimeout as sleep} from 'node:timers/promises';

const {CLOG_URLS, CLOG_CA_FILE, CLOG_TOKEN_FILE, CLOG_LOG, CLOG_READER} = process.env;
const urls = CLOG_URLS.split(','); // the first one is in use
const agent = new https.Agent({ca: readFileSync(CLOG_CA_FILE), keepAlive: true});

// Your work goes here; throw if it fails. A job can come twice, so make it safe to repeat.
async function handle(job) {
  if (job.length === 0) throw new Error('the job is empty');
  await new Promise(done => process.stdout.write(job, done));
}

function die(message) {
  console.error(message);
  process.exit(1);
}

// Tries the members in turn. The status is 0 if all tries failed.
async function post(path, body = '', tries = 1) {
  for (; tries > 0; tries--) {
    const token = readFileSync(CLOG_TOKEN_FILE, 'utf8').trim(); // each time, so that you can replace it
    const request = https.request(`${urls[0]}/v1/logs/${CLOG_LOG}/readers/${CLOG_READER}/${path}`, {
      method: 'POST', agent, signal: AbortSignal.timeout(15_000),
      headers: {'Authorization': `Bearer ${token}`, 'Content-Type': 'application/json'},
    });
    try {
      const answer = await new Promise((ok, fail) => request.on('response', ok).on('error', fail).end(body));
      const status = answer.statusCode, data = await buffer(answer);
      if (status < 300 || (status === 409 && path.includes('receipt='))) {
        return {status, receipt: answer.headers['clog-receipt'], data};
      }
      if (status < 500 && status !== 408 && status !== 429) die(`${urls[0]}: ${status} ${data}`);
      throw new Error(`${status} ${data}`);
    } catch (error) {
      if (request.socket?.authorizationError) die(`${urls[0]}: cannot verify the certificate: ${error.message}`);
      console.error(`${urls[0]}: ${error.message}`);
    }
    urls.push(urls.shift());
    await sleep(1000);
  }
  return {status: 0};
}

let stopping = false;
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => { stopping = true; });
while (!stopping) {
  const job = await post('take?wait=2s'); // a short wait, because a stop lets it finish
  if (job.status !== 200) continue;
  const [result, details] = await handle(job.data).then(
    () => ['ok', ''], error => ['retry', JSON.stringify({reason: String(error).slice(0, 200)})]);
  // Any member accepts the receipt. 409 means that the lease has ended, or that an earlier try got through.
  const {status} = await post(`${result}?receipt=${job.receipt}`, details, 10);
  if (status !== 204) console.error("the job's result was not confirmed, so it may come again");
}
