#!/usr/bin/env node
// Appends each line of stdin as one record, and prints "ID OFFSET". The line's first word is its id.
// ../README.md describes the environment.
import {Client} from '../../client/node/index.js'; // once the package is installed: 'clog-commit-log'

// Node's readline would change carriage returns, and bytes that are not UTF-8. In latin1 each byte is one character.
async function* lines() {
  let rest = '';
  for await (const chunk of process.stdin.setEncoding('latin1')) {
    const parts = (rest + chunk).split('\n');
    rest = parts.pop() ?? '';
    yield* parts;
  }
  if (rest) yield rest;
}

let busy = false, stopping = false;
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => (busy ? stopping = true : process.exit()));
try {
  const client = new Client();
  for await (const line of lines()) {
    const id = /^(?:\xef\xbb\xbf)?([\w.:-]+)(?=[ \t\r]|$)/.exec(line)?.[1];
    if (!id) throw new Error('invalid line: expected an id of letters, digits and _.:- as its first word');
    busy = true; // finish this record first
    const record = Buffer.from(`${line}\n`, 'latin1');
    const offset = await client.append(process.env.CLOG_LOG ?? '', record, {id, atLeastOnce: true})
                     .catch(error => Promise.reject(new Error(`cannot append '${id}': ${error.message}`)));
    if (!client.idWindow) console.error(`WARNING: ids are off in this cluster, so a retry can duplicate '${id}'`);
    await new Promise(done => process.stdout.write(`${id} ${offset}\n`, done));
    busy = false;
    if (stopping) break;
  }
} catch (error) {
  console.error(/** @type {Error} */ (error).message);
  process.exitCode = 1;
}
