// kafkajs as a member of a group, with its default settings. It prints what happens, as kafka_consumer.py does.
//
//     kafka_js_consumer.js SERVERS TOPIC [earliest]
'use strict';

const { Kafka, logLevel } = require('../../node/node_modules/kafkajs');

const [servers, topic, start] = process.argv.slice(2);

async function main() {
  const kafka = new Kafka({ brokers: servers.split(','), logLevel: logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId: 'kafkajs' });
  // It joins again whenever the coordinator changes. Only a new generation is a rebalance.
  let generation;
  const see = ({ payload }) => {
    if (payload.groupGenerationId !== generation) console.log('rebalance');
    generation = payload.groupGenerationId;
  };
  consumer.on(consumer.events.HEARTBEAT, see);
  consumer.on(consumer.events.COMMIT_OFFSETS, see);
  consumer.on(consumer.events.CRASH, ({ payload }) => console.log(payload.restart ? 'restart' : 'raised', `${payload.error}`));
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: start === 'earliest' });
  await consumer.run({ eachMessage: async ({ message }) => console.log('record', `${message.value}`.trim()) });
}

main().catch((error) => {
  console.log('raised', `${error}`);
  process.exit(1);
});
