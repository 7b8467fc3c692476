#!/usr/bin/env node
// Takes jobs from a queue on the mount, one at a time, until SIGTERM or SIGINT. The argument is the reader's folder.
// Export resize(job) from handler.js. It gets a Buffer, and throws or rejects if it fails.
//
// In a long job, restart the timeout with `await take.write('working')`. That is safe here, because the whole job has
// been read. A handler whose stdin is the job calls child_process.execSync('touch /dev/stdin', {stdio: 'inherit'}).
// Node's futimes passes explicit times, which only the file's owner may set.
const fs = require('fs');
const {setTimeout: sleep} = require('timers/promises');
const resize = require('./handler.js');

let stopping = false;
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => { stopping = true; });

async function work() {
  // Keep O_NONBLOCK: each read that waits would occupy one of Node's four threads for files.
  const take = await fs.promises.open(process.argv[2] + '/take', fs.constants.O_RDWR | fs.constants.O_NONBLOCK);
  try {
    const job = await take.readFile();
    let word = 'ok';
    try {
      await resize(job);
    } catch (error) {
      await sleep(100);  // Ctrl-C may reach the handler's child first
      word = stopping ? 'release' : `retry later ${String(error).slice(0, 200)}`;
    }
    await take.write(word);
  } finally {
    await take.close();
  }
}

async function loop() {
  while (!stopping) {
    await work().catch(error => {
      if (error.code === 'EAGAIN') return sleep(100);  // there is no job
      console.error(error.message);
      return sleep(1000);
    });
  }
}

loop();  // call it several times to do several jobs at once
