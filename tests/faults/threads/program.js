// Carries out a plan of threads_plan.py in Node, whose pool of threads makes the calls. Node cannot map a file, poll a
// regular one or replace its process. So it reads in place of a map, watches in place of a poll, and exits with open files.
'use strict';
const { spawn } = require('child_process');
const { once } = require('events');
const fs = require('fs');

const plan = JSON.parse(fs.readFileSync(process.argv[2]));
const held = [];

async function read(file) {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(plan.limit), 0, plan.limit, null);
  return buffer.subarray(0, bytesRead);
}

const ways = {
  read,
  write: () => '',
  map: file => file.stat().then(() => read(file)),
  poll(file) {
    const watcher = fs.watch(`/proc/self/fd/${file.fd}`);
    return read(file).finally(() => watcher.close());
  },
  async fork(file) {
    await once(spawn('/bin/true', { stdio: ['ignore', 'ignore', 'ignore', file.fd] }), 'exit');
    return read(file);
  },
};

async function perform(step) {
  if (step.way === 'link') return fs.promises.readlink(step.path);
  if (step.way === 'list') return (await fs.promises.readdir(step.path)).sort().join(' ');
  const file = await fs.promises.open(step.path, step.flags, 0o644);
  try {
    const data = await ways[step.way](file);
    if (step.text) await file.write(step.text);
    return data;
  } finally {
    if (step.held) held.push(file);
    else await file.close();
  }
}

async function work(steps) {
  for (const step of steps) {
    let code = 0, data = '';
    try {
      data = await perform(step);
    } catch (error) {
      if (!error.errno) throw error;
      code = -error.errno;
    }
    if (step.number) fs.writeSync(1, `${step.number} ${code} ${Buffer.from(data).toString('hex')}\n`);
  }
}

plan.busy.forEach(async step => {
  for (;;) await work([step]);
});
Promise.all(plan.threads.map(work)).then(() => work(plan.last)).then(() => process.exit(0));
