// kafkajs resets the group of kafka_js_consumer.js, as its manual shows, and prints the offsets that the group gets.
//
//     kafka_js_reset.js SERVER TOPIC earliest|latest
'use strict';

const { Kafka, logLevel } = require('../../node/node_modules/kafkajs');

const [server, topic, place] = process.argv.slice(2);

async function main() {
  const admin = new Kafka({ brokers: [server], logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  await admin.resetOffsets({ groupId: 'kafkajs', topic, earliest: place === 'earliest' });
  await admin.connect();
  const [{ partitions }] = await admin.fetchOffsets({ groupId: 'kafkajs', topics: [topic], resolveOffsets: true });
  await admin.disconnect();
  console.log(partitions.sort((a, b) => a.partition - b.partition).map(({ offset }) => offset).join(' '));
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
