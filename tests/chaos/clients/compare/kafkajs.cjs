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

// KafkaJS has no buffer: each call is one request. So the application awaits each call, and passes the values
// that arrived meanwhile to the next one.
function batchingSender(producer, topic) {
  const pending = [];
  let previous = Promise.resolve();
  async function sendPending() {
    const values = pending.splice(0);
    if (values.length === 0) return;
    try {
      await producer.send({ topic, messages: values.map((value) => ({ value })) });
      values.forEach((value) => report(`acked ${value}`));
    } catch (error) {
      values.forEach((value) => report(`failed ${value} ${error}`));
    }
  }
  return (value) => {
    pending.push(value);
    previous = previous.then(sendPending);
  };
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
  const send = batchingSender(producer, topic);
  for await (const value of createInterface({ input: process.stdin })) send(value);
  process.exit(0);
}

main(...process.argv.slice(2));
