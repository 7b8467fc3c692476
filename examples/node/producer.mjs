#!/usr/bin/env node
// Appends each line of stdin as one record, and prints "ID OFFSET". The line's first word is its id.
// ../README.md describes the environment.
import {readFileSync} from 'node:fs';
import https from 'node:https';
import {createInterface} from 'node:readline';
import {text} from 'node:stream/consumers';
import {setTimeout as sleep} from 'node:timers/promises';

const {CLOG_URLS, CLOG_CA_FILE, CLOG_TOKEN_FILE, CLOG_LOG} = process.env;
const urls = CLOG_URLS.split(','); // the first one is in use
const agent = new https.Agent({ca: readFileSync(CLOG_CA_FILE), keepAlive: true});

function die(message) {
  console.error(message);
  process.exit(1);
}

// Tries the members in turn. The id makes that safe, even if an earlier try was committed.
async function append(id, record) {
  const deadline = performance.now() + 120_000; // well inside the five minutes for which the cluster remembers an id
  while (performance.now() < deadline) {
    const token = readFileSync(CLOG_TOKEN_FILE, 'utf8').trim(); // each time, so that you can replace it
    const request = https.request(`${urls[0]}/v1/logs/${CLOG_LOG}/records`, {
      method: 'POST', agent, signal: AbortSignal.timeout(15_000),
      headers: {'Authorization': `Bearer ${token}`, 'Idempotency-Key': id, 'Content-Type': 'application/octet-stream'},
    });
    try {
      const answer = await new Promise((ok, fail) => request.on('response', ok).on('error', fail).end(record));
      const status = answer.statusCode, body = (await text(answer)).trim();
      if (status === 201) {
        if (!answer.headers['clog-id-window']) {
          console.error(`WARNING: ids are off in this cluster, so a retry can duplicate '${id}'`);
        }
        return JSON.parse(body).offset;
      }
      if (status < 500 && status !== 408 && status !== 429) die(`cannot append '${id}': ${status} ${body}`);
      throw new Error(`${status} ${body}`);
    } catch (error) {
      if (request.socket?.authorizationError) die(`${urls[0]}: cannot verify the certificate: ${error.message}`);
      console.error(`${urls[0]}: ${error.message}`);
    }
    urls.push(urls.shift());
    await sleep(1000);
  }
  die(`gave up on '${id}' after two minutes; it may or may not be in the log`);
}

const stop = new AbortController();
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => stop.abort());
for await (const line of createInterface({input: process.stdin, signal: stop.signal})) {
  if (stop.signal.aborted) break;
  const id = line.split(' ', 1)[0];
  if (!/^[\w.:-]+$/.test(id)) die('invalid line: expected an id of letters, digits and _.:- as its first word');
  console.log(`${id} ${await append(id, line + '\n')}`);
}
process.stdin.destroy();
