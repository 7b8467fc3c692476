#!/usr/bin/env node
// Takes jobs from a queue, one at a time, until SIGTERM or SIGINT. ../README.md describes the environment.
import {Client} from '../../client/node/index.js'; // once the package is installed: 'clog-commit-log'

/**
 * Your work goes here; throw if it fails. A job can come twice, so make it safe to repeat.
 * @param {{value: Buffer | null}} job
 */
async function handle({value}) {
  if (!value?.length) throw new Error('the job is empty');
  await new Promise((done, fail) => process.stdout.write(value, error => (error ? fail(error) : done(null))));
}

await new Client().work(`${process.env.CLOG_LOG ?? ''}/${process.env.CLOG_READER ?? ''}`, handle).catch(error => {
  console.error(error.message);
  process.exitCode = 1;
});
