// @ts-check
// Walks the pages of topics, records and schemas on three nodes. The tests run in order.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Cluster, Tab, eventually, has } from "./harness.mjs";

/** Text that must stay text in a page and in a URL. */
const MARKUP = `</textarea><b id="injected">'&x=../#`;
const ID = { name: "id", type: "long" };

const cluster = new Cluster([]);
/** @type {Tab} */
let tab;

/**
 * The first line of each value in the table of records.
 * @returns {Promise<string[]>}
 */
function values() {
  return tab.page.$$eval("#rows .preview", (/** @type {any[]} */ all) => all.map((it) => it.textContent));
}

/** @param {string} path */
async function download(path) {
  const response = await fetch(`${cluster.url}/console/topics/${path}`);
  assert.match(response.headers.get("content-disposition") ?? "", /^attachment/);
  return Buffer.from(await response.arrayBuffer());
}

/** @param {object[]} fields */
function avro(...fields) {
  return JSON.stringify({ type: "record", name: "Order", fields });
}

before(async () => {
  await cluster.ready();
  tab = await Tab.open(cluster.url);
});

after(() => Promise.all([tab?.browser.close(), cluster.stop()]));

test("a topic is created, configured and given more partitions", async () => {
  await tab.go("/create-topic");
  has(await tab.press("Create topic", { name: MARKUP, partitions: "2" }), "Create topic");
  await tab.check("topic-create");
  has(await tab.press("Create topic", { name: "events" }), "Created topic events", "No records");
  await tab.go("/topics/events/config?name=retention.ms");
  await tab.press("Save", { value: "soon" });
  await tab.check("topic-config");
  has(await tab.press("Save", { value: "3600000" }), "Changed retention.ms", "retention.ms 3600000");
  await tab.check("topic-configs");
  await tab.go("/topics/events/add-partitions");
  has(await tab.press("Add partitions", { total: "3" }), "events-2");
  await tab.check("topic-partitions");
});

test("pages, searches and exports have each record once", async () => {
  const lines = Array.from({ length: 120 }, (_, number) => JSON.stringify({ number, item: number % 10 ? "rice" : "Tea" }));
  cluster.run(["produce", "events", "--format", "jsonl", "--key-field", "number"], `${lines.join("\n")}\n`);
  await tab.go("/topics/events");
  await tab.check("records");
  for (const count of [100, 120]) {
    await tab.page.click("#next");
    await eventually(async () => assert.equal((await values()).length, count));
  }
  assert.deepEqual((await values()).sort(), [...lines].sort());
  await tab.press("Search", { text: "tea" });
  await eventually(async () => assert.equal((await values()).length, 12));
  await tab.go("/topics/events?key=7&from=time&at=2020-01-01");
  await eventually(async () => assert.deepEqual(await values(), [lines[7]]));
  assert.equal(JSON.parse(String(await download("events/export?format=json&text=tea"))).length, 12);
  assert.equal(String(await download("events/export?format=csv")).trim().split("\n").length, 121);
  has(await tab.go("/topics/events?partitions=3"), "Partition 3 does not exist");
});

test("following adds new records, whose contents stay text", async () => {
  await tab.go("/topics/events?limit=3");
  await tab.page.click("#follow");
  cluster.run(["produce", "events"], `${MARKUP}\u202e\n`);
  await eventually(async () => has((await values())[0], MARKUP));
  assert(!(await tab.text()).includes("\u202e"));
  await tab.page.click("#rows summary");
  await tab.check("records-follow");
});

test("the form produces headers, binary values and tombstones", async () => {
  await tab.go("/topics/events/produce");
  const fields = { key: MARKUP, value: MARKUP, value_format: "hex", headers: `h=${MARKUP}`, partition: "1" };
  has(await tab.press("Produce", fields), "Invalid value");
  await tab.check("record-produce");
  has(await tab.press("Produce", { value: "00 ff 41" }), MARKUP, "00 ff 41");
  await tab.check("record");
  const position = new URL(tab.page.url()).search;
  assert.deepEqual([...(await download(`events/record/download${position}`))], [0, 255, 65]);
  await tab.go("/topics/events/produce");
  has(await tab.press("Produce", { key: "k", value_format: "null" }), "tombstone");
});

test("the isolation level hides or marks the records of an open transaction", async () => {
  cluster.run(["topics", "create", "payments"]);
  const producer = cluster.start(["produce", "payments", "--transactional-id", "open"]);
  producer.stdin?.write("pending\n");
  await eventually(async () => has(await tab.go("/topics/payments?isolation=read_uncommitted"), "Not stable pending"));
  has(await tab.go("/topics/payments"), "An open transaction hides", "No records");
  producer.kill("SIGKILL");
  // The next producer with this id aborts the transaction.
  cluster.run(["produce", "payments", "--transactional-id", "open"], "paid\n");
  await eventually(async () => has(await tab.go("/topics/payments?isolation=read_uncommitted"), "Aborted pending"));
  await tab.check("records-aborted");
  await eventually(async () => assert.deepEqual(await tab.go("/topics/payments").then(values), ["paid"]));
});

test("a schema is registered, checked, compared, and used for records", async () => {
  await tab.go("/schemas/register");
  has(await tab.press("Check", { subject: "events-value", schema: avro(ID) }), "is compatible");
  has(await tab.press("Register"), "registered with id 1");
  await tab.press("New version");
  has(await tab.press("Check", { schema: avro(ID, { name: "note", type: "string" }) }), "would reject");
  await tab.check("schema-register");
  has(await tab.press("Register", { schema: avro(ID, { name: "note", type: "string", default: MARKUP }) }), "Version 2");
  await tab.check("schema");
  has(await tab.press("Compare"), "5 added 0 removed");
  await tab.check("schema-diff");
  await tab.go("/topics/events/produce");
  has(await tab.press("Produce", { value: '{"id": 9007199254740993}' }), "Avro", '"id": 9007199254740993');
  has(await tab.press("Schema 2"), "events-value", "Version 2");
  await tab.go("/topics/events?text=9007199254740993");
  await eventually(async () => assert.equal((await values()).length, 1));
});

test("a subject shows its references, and is deleted in two steps", async () => {
  const schema = JSON.stringify({ type: "record", name: "Cart", fields: [{ name: "order", type: "Order" }] });
  await tab.go("/schemas/register");
  has(await tab.press("Register", { subject: MARKUP, schema, references: "Order events-value 2" }), "References");
  await tab.press("Compatibility");
  await tab.page.click("input[value=FULL]");
  await tab.check("schema-compatibility");
  has(await tab.press("Save"), "Compatibility FULL");
  await tab.press("Compatibility");
  await tab.page.click('input[value=""]');
  has(await tab.press("Save"), "Compatibility BACKWARD");
  has(await tab.press("events-value"), "Referenced by", MARKUP);
  has(await tab.go("/schemas"), "events-value Avro 2 2 BACKWARD");
  await tab.check("schemas");
  for (const outcome of ["Soft-deleted", "Permanently deleted"]) {
    await tab.go(`/schemas/delete?name=${encodeURIComponent(MARKUP)}`);
    has(await tab.press("Delete", outcome === "Soft-deleted" ? {} : { confirm: MARKUP }), `${outcome} subject`);
  }
});

test("a topic lists its groups, and is deleted only after its name is typed", async () => {
  cluster.run(["consume", "events", "--group", MARKUP, "--from-beginning", "--max-messages", "5"]);
  has(await tab.go("/topics/events/groups"), MARKUP);
  await tab.check("topic-groups");
  has(await tab.go("/topics"), "events 3", "payments 1");
  await tab.check("topics");
  await tab.go("/topics/events/delete");
  await tab.press("Delete topic", { confirm: "payments" });
  await tab.go("/topics/events/delete");
  has(await tab.press("Delete topic", { confirm: "events" }), "Deleted topic events");
  has(await tab.go("/topics?q=events"), "No matching topics");
});
