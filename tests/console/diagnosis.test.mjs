// @ts-check
// Walks the replicas, the connections and the timeline on three nodes with TLS, a login and ACLs. The tests run
// in order, and the last one kills a node.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Cluster, Tab, eventually } from "./harness.mjs";

/** A group ID that must stay text. */
const GROUP = `<b id="injected">'&x=#`;

const cluster = new Cluster(["--secure"]);
/** @type {Tab} */
let tab;
/** @type {import("node:child_process").ChildProcess} */
let consumer;

/**
 * @param {string} user
 * @param {string} password
 */
async function logIn(user, password) {
  await tab.browser.deleteCookie(...(await tab.browser.cookies()));
  await tab.go("/login");
  await tab.press("Log in", { user, password });
}

before(async () => {
  await cluster.ready();
  tab = await Tab.open(cluster.url);
  await logIn("admin", cluster.password);
  await tab.go("/create-topic");
  await tab.press("Create topic", { name: "orders", partitions: "1", replication_factor: "3" });
  cluster.run(["produce", "orders"], "record\n".repeat(10));
  consumer = cluster.start(["consume", "orders", "-g", GROUP, "--from-beginning"]);
});

after(() => Promise.all([tab?.browser.close(), cluster.stop()]));

test("each broker reports its replica", async () => {
  await tab.shows("/partitions/orders/0", "3 of 3", "High watermark 10 10 10", "Durable end 10 10 10");
  await tab.shows("/partitions/orders/1", "The partition does not exist");
});

test("the connections of all brokers are listed and filtered", async () => {
  await tab.shows("/connections", "User:admin", "Fetch v");
  await tab.check("diagnosis-connections");
  await tab.shows("/connections?node=3&q=inspection", "broker-1-inspection");
  await tab.shows("/connections?q=no-such-client", "No matching connections");
  await tab.shows("/connections?order=size", "The order must be one of");
});

test("a rebalance names its cause and its member", async () => {
  const path = `/timeline?group=${encodeURIComponent(GROUP)}`;
  await tab.shows(path, `Rebalance of group ${GROUP}`, "A member joined.", "127.0.0.1");
  consumer.kill("SIGTERM");
  await tab.shows(path, "A member left.");
});

test("a user without ACLs sees nothing", async () => {
  await tab.go("/users/create");
  await tab.press("Create user", { name: "alice", password: "secret", repeated: "secret" });
  await eventually(() => logIn("alice", "secret").then(async () => assert.match(await tab.go("/timeline"), /No events/)));
  await tab.shows("/connections", "Describe permission on the cluster");
  await tab.shows("/partitions/orders/0", "Describe permission on the topic");
  await tab.shows("/partitions/missing/0", "Describe permission on the topic");
  await tab.shows("/timeline?group=other", "Describe permission on the group");
  await logIn("admin", cluster.password);
});

test("a killed node is in the timeline with its cause", async () => {
  process.kill(cluster.nodes[2].pid, "SIGKILL");
  const text = await tab.shows("/timeline", "Node 3 is not responding", "Its address refused", "Broker 3 left the ISR");
  assert.equal(text.split("Its address refused").length, 2, "two brokers' records make one event");
  await tab.check("diagnosis-timeline");
  await tab.shows("/partitions/orders/0", "Under-replicated", "Not responding", "Broker 3 was fenced.");
  await tab.check("diagnosis-replicas");
});
