// A program on gRPC's client for Node.js, as its users write them: node grpc_js.js ADDRESS PART. It fails where a member does
// not do what it should; what it prints is for grpc_js.py, which then does something to the member.
'use strict';
const assert = require('node:assert/strict');
const { once } = require('node:events');
const path = require('node:path');
const others = require('node:module').createRequire(path.join(__dirname, '../../node/package.json'));
const grpc = others('@grpc/grpc-js');
const loader = others('@grpc/proto-loader');

const [address, part] = process.argv.slice(2);
const files = loader.loadSync(['log.proto', 'health.proto'],
  { includeDirs: [path.join(__dirname, '../../../proto')], defaults: true, longs: Number });
const { log, grpc: own } = grpc.loadPackageDefinition(files);
const plain = grpc.credentials.createInsecure();
const DEADLINE_MS = 30000;

// The stub's methods as promises. They wait for a connection.
function open(Service, options = {}) {
  const stub = new Service(address, plain,
    { 'grpc.enable_retries': 0, 'grpc.initial_reconnect_backoff_ms': 100, ...options });
  return new Proxy(stub, {
    get: (target, name) => (request, timeout = DEADLINE_MS) => {
      const settings = [new grpc.Metadata({ waitForReady: true }), { deadline: Date.now() + timeout }];
      if (target[name].requestStream) return target[name](...settings);
      if (target[name].responseStream) return target[name](request, ...settings);
      return new Promise((done, fail) => {
        target[name](request, ...settings, (error, answer) => (error ? fail(error) : done(answer)));
      });
    },
  });
}

// How a call fails: its code, and clogd's trailers.
async function failure(promise) {
  const error = await promise.then(() => assert.fail('it succeeded'), (caught) => caught);
  const told = error.metadata.getMap();
  return [grpc.status[error.code], told['clog-outcome'], told['clog-errno']];
}

// How a stream ends.
function end(stream) {
  return failure(new Promise((done, fail) => stream.on('data', () => {}).on('error', fail).on('end', done)));
}

const record = (text) => ({ record: { value: Buffer.from(text) } });

const parts = {
  async calls(client) {
    assert.equal((await client.Produce(record('first'))).offset, 0);
    const bytes = Buffer.from([0, 255, 10, 128]);
    assert.equal((await client.Produce({ record: { value: bytes }, expectedOffset: 1 })).offset, 1);
    const read = (await client.Consume({ offset: 1 })).record;
    assert.deepEqual([read.value, read.offset], [bytes, 1]);
    const { servers } = await client.GetServers({});
    assert.deepEqual(servers, [{ id: 'one', rpcAddr: address, isLeader: true }]);

    // What fails says why, and whether it was appended.
    const taken = client.Produce({ ...record('x'), expectedOffset: 0 });
    assert.deepEqual(await failure(taken), ['ALREADY_EXISTS', 'refused', 'EEXIST']);
    const large = client.Produce({ record: { value: Buffer.alloc(1044481) } });
    assert.deepEqual(await failure(large), ['INVALID_ARGUMENT', 'refused', 'EMSGSIZE']);
    assert.deepEqual(await failure(client.Consume({ offset: 2 })), ['OUT_OF_RANGE', undefined, 'ENOENT']);
    assert.deepEqual(await failure(open(own.health.v1.Health).Check({ service: 'x' })),
      ['NOT_FOUND', undefined, undefined]);
    // A stream that waits for more ends at its deadline, or when it is cancelled.
    const late = client.ConsumeStream({ offset: 2 }, 100);
    assert.equal((await end(late))[0], 'DEADLINE_EXCEEDED');
    const cancelled = client.ConsumeStream({ offset: 0 });
    await once(cancelled, 'data');
    cancelled.cancel();
    assert.equal((await end(cancelled))[0], 'CANCELLED');
  },

  async streams(client) {
    const count = 2000;
    const sent = client.ProduceStream();
    const followed = client.ConsumeStream({ offset: 0 });
    const offsets = [];
    sent.on('data', (answer) => offsets.push(answer.offset));
    for (let i = 0; i < count; i += 1) if (!sent.write(record(`record ${i}`))) await once(sent, 'drain');
    sent.end();
    await once(sent, 'end');
    assert.deepEqual(offsets, [...Array(count).keys()]);
    let next = 0;
    for await (const { record: read } of followed) {
      assert.equal(read.value.toString(), `record ${next}`);
      next += 1;
      if (next === count) break;
    }
  },

  // The member stops, and starts again.
  async work(client) {
    for (const text of ['a', 'b']) await client.Produce(record(text));
    const call = client.Work();
    const seen = [];
    call.write({ reader: 'r', take: 1 });
    for await (const job of call) {
      seen.push(job.record ? `${job.record.value}${job.receipt.attempt}` : job.event);
      if (seen.length === 1) call.write({ failed: job.receipt, take: 1 });
      else if (job.record?.offset === 0) call.write({ ok: job.receipt, take: 1 });
      else if (job.record) call.end({ ok: job.receipt });
    }
    const ACKNOWLEDGED = 1;
    assert.deepEqual(seen.sort(), [ACKNOWLEDGED, ACKNOWLEDGED, 'a1', 'a2', 'b1']);
  },

  async health() {
    const client = open(own.health.v1.Health);
    assert.equal((await client.Check({ service: 'log.v1.Log' })).status, 1);
    const watched = client.Watch({});
    const seen = [];
    watched.on('data', (answer) => seen.push(answer.status));
    await once(watched, 'data');
    console.log('restart');
    assert.equal((await end(watched))[0], 'UNAVAILABLE');
    assert.deepEqual(seen, [1, 2]);
    assert.equal((await client.Check({})).status, 1);
  },

  // The member is killed, and starts again.
  async reconnect(client) {
    assert.equal((await client.Produce(record('first'))).offset, 0);
    const followed = client.ConsumeStream({ offset: 1 });
    console.log('crash');
    assert.equal((await end(followed))[0], 'UNAVAILABLE');
    for (let offset = 1; offset < 10; offset += 1) {
      const sent = await client.Produce(record('later'));
      assert.equal(sent.offset, offset);
    }
  },

  // The member hangs, and its client finds out.
  async keepalive() {
    const client = open(log.v1.Log, { 'grpc.keepalive_time_ms': 100, 'grpc.keepalive_timeout_ms': 2000 });
    await client.Produce(record('first'));
    const followed = client.ConsumeStream({ offset: 0 });
    await once(followed, 'data');
    console.log('hang');
    assert.equal((await end(followed))[0], 'UNAVAILABLE');
    console.log('wake');
    assert.equal((await client.Consume({ offset: 0 })).record.value.toString(), 'first');
  },

  // A client that pings without end is told so, and does it less.
  async pings() {
    const client = open(log.v1.Log, { 'grpc.keepalive_time_ms': 1 });
    await client.Produce(record('first'));
    const followed = client.ConsumeStream({ offset: 1 });
    assert.equal((await end(followed))[0], 'RESOURCE_EXHAUSTED');
    assert.equal((await client.Produce(record('second'))).offset, 1);
  },
};

parts[part](open(log.v1.Log)).then(() => process.exit(0));
