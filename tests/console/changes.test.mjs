// @ts-check
// The changes that delete or move something, and the pages during an incident, on three nodes. The tests run in
// order, and the last one kills two nodes.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Cluster, Tab, eventually, has } from "./harness.mjs";

const RATE = "follower.replication.throttled.rate";
const cluster = new Cluster([]);
/** @type {Tab} */
let tab;

/** @param {string} line */
const run = (line) => cluster.run(line.split(" "));
/** @param {string} line */
const json = (line) => cluster.json(line.split(" "));

before(async () => {
  await cluster.ready();
  tab = await Tab.open(cluster.url);
  run("topics create events --partitions 1");
  cluster.run(["produce", "events"], "record\n".repeat(100));
});

after(() => Promise.all([tab?.browser.close(), cluster.stop()]));

test("a retention takes units, and a lower one says what it deletes", async () => {
  await tab.go("/topics/events/config?name=retention.ms");
  has(await tab.press("Save", { value: "6d" }), "Changed retention.ms", "518400000 (6 d)");
  await tab.go("/topics/events/config?name=retention.ms");
  has(await tab.press("Save", { value: "30" }), "Set retention.ms to 30 ms?", "up to 100 of the topic's 100 records");
  await tab.check("topic-config-confirm");
  assert.equal(json("configs describe --topic events retention.ms")[0].value, "518400000");
});

test("a reset is refused if the group has moved or was deleted since its preview", async () => {
  for (const [change, message] of [["reset g --to-offset 20 --execute", "has changed since the preview"], ["delete g", "does not exist"]]) {
    run("groups reset g --topic events --to-offset 0 --execute");
    has(await tab.go("/groups/reset?id=g&to=shift&value=5"), "skip 5");
    run(`groups ${change}`);
    has(await tab.press("Reset 1 partition"), message);
  }
  assert.deepEqual(json("groups list"), []);
});

test("offsets are saved, loaded and copied", async () => {
  run("groups reset g --topic events --to-offset 0 --execute");
  run("groups reset other --topic events --to-offset 40 --execute");
  const saved = await (await fetch(`${cluster.url}/console/groups/save?id=g`)).text();
  await tab.go("/groups/reset?id=g&to=group&value=other");
  has(await tab.press("Reset 1 partition"), "Lag in records 60");
  await tab.go("/groups/reset?id=g");
  has(await tab.press("Preview these offsets", { csv: saved }), "read 40 records again");
  await tab.check("group-load");
  has(await tab.press("Reset 1 partition"), "Lag in records 100");
});

test("exactly the previewed records are deleted, and the lag tells them apart", async () => {
  await tab.go("/topics/events");
  await tab.press("Delete records");
  has(await tab.press("Preview", { to: "latest" }), "This deletes 100 records");
  await tab.check("topic-delete-records");
  cluster.run(["produce", "events"], "later\n".repeat(10));
  has(await tab.press("Delete records", { confirm: "events" }), "Deleted the records");
  await tab.shows("/groups/group?id=g", "Lag in records 10", "Deleted unread 100");
  await tab.check("group-deleted-unread");
});

test("a form produces once, refuses a tombstone with a value, and Copy takes the value itself", async () => {
  run("topics create once --partitions 1");
  await tab.shows("/topics/once/produce", "Produce");
  has(await tab.press("Produce", { key: "k", value: "v", value_format: "null" }), "null has no text");
  const twice = async (/** @type {any} */ form) => {
    form.value_format.value = "hex";
    form.value.value = Array.from('{"a":\r1}', (letter) => letter.charCodeAt(0).toString(16).padStart(2, "0")).join("");
    const send = () => fetch(form.action, { method: "POST", body: new URLSearchParams(/** @type {any} */ (new FormData(form))) });
    return (await Promise.all([send(), send()])).map((response) => response.url);
  };
  const [first, second] = await tab.page.$eval("main form", twice);
  assert.deepEqual([first, json("topics offsets once")[0].end_offset], [second, 1]);
  await tab.page.goto(first);
  await tab.page.evaluate("addEventListener('copy', (event) => (window.copied = event.clipboardData.getData('text/plain')))");
  await tab.page.click("[aria-label='Copy the value']");
  assert.equal(await tab.page.evaluate("window.copied"), '{"a":\r1}');
});

test("an error about a schema names the field", async () => {
  const schema = (/** @type {string} */ type) => JSON.stringify({ type: "record", name: "R", fields: [{ name: "qty", type }] });
  const register = async (/** @type {string} */ type) => {
    await tab.go("/schemas/register");
    return tab.press("Register", { subject: "once-value", schema: schema(type) });
  };
  has(await register("integer"), 'the field "qty"');
  await register("int");
  assert.doesNotMatch(has(await register("string"), "Against version 1", "/fields/0"), /errorType|oldSchema/);
  await tab.go("/topics/once/produce");
  has(await tab.press("Produce", { value: "{}" }), 'field "qty"');
});

test("a move to fewer replicas needs a confirmation", async () => {
  has(await tab.go("/reassignments/plan?goal=move&preview=true&topics=events&partition=0&brokers=1"), "from 3 replicas to 1");
  await tab.page.$eval("[name=fewer]", (/** @type {any} */ box) => box.remove());
  has(await tab.press("Move 1 partition"), "Nothing was started");
});

test("only the shown reassignments are cancelled, and a throttle ends with its moves", async () => {
  run(`configs set --broker-defaults ${RATE}=77`);
  const move = async (/** @type {string} */ topic) => {
    run(`topics create ${topic} --partitions 1 --replication-factor 1`);
    run(`perf produce ${topic} --records 20000 --record-size 1000`);
    const [from] = json(`topics describe ${topic}`)[0].partitions[0].replicas;
    await tab.go(`/reassignments/plan?goal=move&preview=true&topics=${topic}&partition=0&brokers=${(from % 3) + 1}`);
    has(await tab.press("Move 1 partition", { throttle: "0.01" }), "Started to move");
  };
  await move("big");
  const asked = await Tab.open(cluster.url);
  await asked.shows("/reassignments/cancel", "of big-0?");
  await move("large");
  has(await asked.press("Cancel reassignment").finally(() => asked.browser.close()), "Cancelled 1 reassignment");
  await tab.shows("/reassignments", "large-0", "Partitions 1");
  run("reassign throttle 1GB");
  await tab.shows("/reassignments", "No reassignment is in progress");
  await eventually(() => assert.deepEqual([1, 2, 3].flatMap((id) => json(`configs describe --broker ${id}`)), []));
  assert.equal(json(`configs describe --broker-defaults ${RATE}`)[0].value, "77");
});

test("maintenance is shown with every state of the broker, and a run of the balancer waits for it", async () => {
  run("topics delete big large");
  run("cluster maintenance 2 --execute");
  await tab.shows("", "Broker 2 is in maintenance");
  await tab.shows("/brokers", "Maintenance");
  await tab.shows("/brokers/2", "Maintenance");
  run("cluster balance --execute --no-wait");
  await tab.shows("/balance", "Run waits", "continues when it is back");
  await tab.check("balance-waits");
  run("cluster maintenance 2 --end");
  await tab.shows("/balance", "Balancer off");
});

test("a live page shows its age and its pause, and marks unknown numbers without a quorum", async () => {
  assert.match(await tab.go("/topics"), /Loaded \d+ s ago/);
  await tab.go("/clients");
  await tab.page.focus("input[type=search]");
  await eventually(async () => assert.match(await tab.text(), /Updated \d+ s ago, paused/));
  cluster.nodes.slice(1).forEach(({ pid }) => process.kill(pid, "SIGKILL"));
  await tab.shows("", "Brokers online Unknown", "Under-replicated Unknown");
  await tab.check("overview-without-quorum");
  assert.doesNotMatch(await tab.shows("/balance", "reaches no active controller", "Unknown"), /Broker [23] Online/);
  await tab.go("/create-topic");
  tab.page.setDefaultNavigationTimeout(90_000);
  has(await tab.press("Create topic", { name: "late" }), "may or may not have been made");
});
