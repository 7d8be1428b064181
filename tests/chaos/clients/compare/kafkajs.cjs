// A producer and a group consumer with the defaults of KafkaJS, for `cargo xtask chaos compare`.
//
//     NODE_PATH=…/node_modules node kafkajs.cjs BOOTSTRAP TOPIC GROUP
//
// tests/chaos/src/compare/load.rs describes the input and the output.

const { createInterface } = require("node:readline");
const { Kafka } = require("kafkajs");
const { version } = require("kafkajs/package.json");

// KafkaJS logs its info messages to standard output, which carries the events.
console.info = console.log = console.error;

function report(event) {
  process.stdout.write(`${event.replaceAll("\n", " ")}\n`);
}

async function main(bootstrap, topic, groupId) {
  const kafka = new Kafka({ brokers: bootstrap.split(",") });
  const producer = kafka.producer();
  const consumer = kafka.consumer({ groupId });
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (!payload.restart) report(`fatal consumer ${payload.error}`);
  });
  await Promise.all([producer.connect(), consumer.connect()]);
  await consumer.subscribe({ topics: [topic] });
  await consumer.run({ eachMessage: async ({ message }) => report(`read ${message.value}`) });
  report(`ready ${version}`);
  for await (const value of createInterface({ input: process.stdin })) {
    producer.send({ topic, messages: [{ value }] }).then(
      () => report(`acked ${value}`),
      (error) => report(`failed ${value} ${error}`),
    );
  }
  process.exit(0);
}

main(...process.argv.slice(2));
