// @ts-check
// Finds and aborts hanging transactions with the console and with `tidemark transactions`.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Cluster, Tab, eventually } from "./harness.mjs";
import { int, send, sized } from "./wire.mjs";

const cluster = new Cluster(["--nodes", "1", "--set", "transaction.partition.verification.enable=false"]);
after(() => cluster.stop());

/** @param {Buffer} bytes */
function crc32c(bytes) {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc;
}

/**
 * Writes a transactional record to partition 0 without telling the coordinator, as a late write does.
 * @param {string} topic
 * @param {{transactional_id: string, producer_id: number, producer_epoch: number}} producer
 */
async function writeLate(topic, { transactional_id: id, producer_id: producerId, producer_epoch: epoch }) {
  const [transactional, now, nullRecord] = [int(2, 0x10), int(8, Date.now()), Buffer.from([12, 0, 0, 0, 1, 1, 0])];
  const producer = [int(8, producerId), int(2, epoch), int(4, 0)];
  const checked = Buffer.concat([transactional, int(4, 0), now, now, ...producer, int(4, 1), nullRecord]);
  const batch = [int(8, 0), sized(4, int(4, -1), int(1, 2), int(4, crc32c(checked)), checked)];
  const header = [int(2, 0), int(2, 7), int(4, 1), int(2, -1)];
  const partition = [int(4, 1), sized(2, Buffer.from(topic)), int(4, 1), int(4, 0), sized(4, ...batch)];
  await send(cluster.nodes[0].address, ...header, sized(2, Buffer.from(id)), int(2, -1), int(4, 30_000), ...partition);
}

test("hanging transactions are found and aborted", async (context) => {
  await cluster.ready();
  for (const topic of ["a", "b", "committed"]) cluster.run(["topics", "create", topic]);
  cluster.run(["produce", "committed", "--transactional-id", "payments"], "record\n");
  const producer = cluster.json(["transactions", "describe", "payments"]);
  const hanging = () => cluster.json(["transactions", "find-hanging"]).map((/** @type {any} */ it) => it.topic);
  await eventually(() => assert.deepEqual(cluster.json(["transactions"]), []));
  for (const topic of ["a", "b"]) await writeLate(topic, producer);
  assert.deepEqual(hanging(), ["a", "b"]);

  const tab = await Tab.open(cluster.url);
  context.after(() => tab.browser.close());
  assert.match(await tab.go("/transactions/hanging"), /a-0 0 \d+ payments/);
  await tab.check("hanging");
  assert.match(await tab.press("Abort"), /a-0 0 1 1/);
  await tab.check("hanging-abort");
  await tab.press("Abort transaction");
  assert.deepEqual(hanging(), ["b"]);

  cluster.run(["transactions", "abort", "--topic", "b", "--partition", "0", "--start-offset", "0", "--execute"]);
  assert.deepEqual(hanging(), []);
});
