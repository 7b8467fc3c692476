// kafkajs: an idempotent producer sends each line of its input as a record, and prints the offset.
'use strict';

const readline = require('readline');
const { Kafka, Partitioners, logLevel } = require('../../node/node_modules/kafkajs');

const [address, topic] = process.argv.slice(2);

async function main() {
  const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  for await (const value of readline.createInterface({ input: process.stdin })) {
    const [answer] = await producer.send({ topic, messages: [{ value }] });
    console.log(answer.baseOffset);
  }
  await producer.disconnect();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
