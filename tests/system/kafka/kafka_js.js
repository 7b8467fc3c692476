// kafkajs: produces the records that it reads as JSON, then consumes the topic in a group and prints it. Bytes are hex.
'use strict';

const fs = require('fs');
const { Kafka, CompressionTypes, Partitioners, logLevel } = require('../../node/node_modules/kafkajs');

const [address, topic, count] = process.argv.slice(2);
const bytes = (hex) => (hex === null ? null : Buffer.from(hex, 'hex'));
const hex = (data) => (data === null ? null : data.toString('hex'));

async function main() {
  const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  const messages = JSON.parse(fs.readFileSync(0, 'utf8')).map(([key, value, headers, timestamp]) => {
    const named = {};
    headers.forEach(([name, data]) => (named[name] ??= []).push(bytes(data)));
    return { key: bytes(key), value: bytes(value), headers: named, timestamp };
  });
  await producer.connect();
  if (messages.length > 0) await producer.send({ topic, messages, compression: CompressionTypes.GZIP });
  await producer.disconnect();

  const consumer = kafka.consumer({ groupId: 'js', maxWaitTimeInMs: 100 });
  const found = [];
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await new Promise((done) => consumer.run({
    eachMessage: async ({ message }) => {
      const headers = Object.entries(message.headers).flatMap(([name, all]) => [all].flat().map((one) => [name, hex(one)]));
      if (found.push([hex(message.key), hex(message.value), headers, Number(message.timestamp)]) === Number(count)) done();
    },
  }));
  await consumer.disconnect();
  console.log(JSON.stringify(found));
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
