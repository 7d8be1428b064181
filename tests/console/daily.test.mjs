// @ts-check
// The pages Clients, Copies, Doctor and Connectors, on three nodes with TLS, logins and ACLs, under load.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, before, test } from "node:test";
import { Cluster, Tab, eventually, has } from "./harness.mjs";

const NAME = `<b id="injected">a/b`;
const TRACE = "ConnectException: exiting\n\tat Task.poll\nCaused by: PSQLException: no login to jdbc:pg://db/x?password=hunter2";

/** What a Connect worker was asked to change. @type {string[]} */
const changes = [];
const worker = createServer(({ method, url, headers }, response) => {
  if (headers.authorization !== `Basic ${btoa("ann:p@ss")}`) return void response.writeHead(401).end();
  if (method !== "GET") changes.push(`${method} ${url}`);
  const unit = (/** @type {string} */ state) => ({ state, worker_id: "w:8083" });
  const connector = unit(changes.at(-1)?.endsWith("/pause") ? "PAUSED" : "RUNNING");
  const failed = { name: NAME, type: "sink", connector, tasks: [{ id: 0, ...unit("FAILED"), trace: TRACE }] };
  const sound = { name: "orders-in", type: "source", connector: unit("RUNNING"), tasks: [{ id: 0, ...unit("RUNNING") }] };
  response.end(JSON.stringify({ [NAME]: { status: failed }, "orders-in": { status: sound } }));
});
await once(worker.listen(0, "127.0.0.1"), "listening");
const { port } = /** @type {import("node:net").AddressInfo} */ (worker.address());
const cluster = new Cluster(["--secure", "--set", `tidemark.connect.url=http://ann:p%40ss@127.0.0.1:${port}`]);
/** @type {Tab} */
let tab;

/**
 * @param {string} user
 * @param {string} password
 */
async function logIn(user, password) {
  await tab.browser.deleteCookie(...(await tab.browser.cookies()));
  await tab.go("/login");
  await tab.press("Log in", { user, password });
}

/**
 * The body of a response, with the tab's login.
 * @param {string} path
 */
function download(path) {
  return tab.page.evaluate(async (/** @type {string} */ path) => (await fetch(path)).text(), `/console${path}`);
}

before(async () => {
  await cluster.ready();
  tab = await Tab.open(cluster.url);
  await logIn("admin", cluster.password);
  cluster.run(["topics", "create", "orders", "--partitions", "3"]);
  cluster.run(["quotas", "set", "--client-id", NAME, "producer_byte_rate=20000"]);
  cluster.start(["perf", "produce", "orders", "--records", "10000000", "--rate", "200", "--record-size", "1000", "-X", `client.id=${NAME}`]);
  cluster.start(["consume", "orders", "-g", "billing", "-X", "client.id=billing"]);
});

after(() => Promise.all([tab?.browser.close(), cluster.stop(), worker.close()]));

test("the busiest and the throttled clients are found, also after they have left", async () => {
  cluster.run(["produce", "orders", "-X", "client.id=script"], "line\n".repeat(1000));
  await eventually(async () => assert.match(await tab.shows("/clients?sort=throttled", NAME, "billing"), /[1-9][\d,]* ms\/s \d/));
  await tab.check("clients");
  await tab.shows("/clients?window=5m&q=script", "Left");
  assert.doesNotMatch(await tab.shows("/clients?by=user", "Several", "admin"), /billing/);
  await tab.go("/clients?q=injected");
  has(await tab.press(NAME), "User admin", "once a subscription matches");
  await tab.check("client");
});

test("a subscription is checked, saved and deleted", async () => {
  await tab.go("/clients/subscriptions");
  has(await tab.press("Save", { name: "all", matches: "client_id=(" }), "not a regular expression");
  has(await tab.press("Save", { matches: "client_id=billing.*" }), "Saved subscription all", "30000 ms");
  await tab.check("subscriptions");
  has(await tab.press("Delete"), "No subscriptions");
});

test("a range is previewed and copied", async () => {
  await tab.go("/topics/orders");
  await tab.press("Copy records");
  has(await tab.press("Preview", { to: "orders", kind: "offset", end: "5" }), "already has records");
  has(await tab.press("Preview", { to: "sample" }), "to a new topic sample");
  await tab.check("copy-preview");
  await tab.press("Start the copy");
  await tab.shows("/copies", "Complete");
  await tab.check("copies");
  const first = (/** @type {string} */ topic) => cluster.run(["consume", topic, "-p", "0", "--from-beginning", "-n", "5", "-f", "%T %s\\n"]);
  await eventually(() => assert.equal(first("sample"), first("orders")));
});

test("the doctor names remedies, and its bundle has no password", async () => {
  await tab.shows("/doctor", "brokers have no rack", "set broker.rack", "Passed: health, quorum, replicas");
  await tab.check("doctor");
  const bundle = await download("/doctor/bundle");
  assert.equal(JSON.parse(bundle).nodes.nodes.length, 3);
  assert(!bundle.includes(cluster.password) && !/p%40ss|ScramLoginModule/.test(bundle));
});

test("connectors show their errors, and a change needs Alter on the cluster", async () => {
  assert.doesNotMatch(await tab.shows("/connectors", "Failed", "Task 0: PSQLException: no login", "orders-in"), /hunter2/);
  await tab.check("connectors");
  for (const action of ["Pause", "Resume", "Restart"]) has(await tab.press(action), `Asked Kafka Connect to ${action.toLowerCase()}`);
  const path = "/connectors/%3Cb%20id%3D%22injected%22%3Ea%2Fb";
  assert.deepEqual(changes, [`PUT ${path}/pause`, `PUT ${path}/resume`, `POST ${path}/restart?includeTasks=true`]);

  cluster.run(["users", "create", "viewer", "--password-stdin"], "viewer-secret");
  await eventually(async () => has((await logIn("viewer", "viewer-secret"), await tab.go("/connectors")), "needs the Describe permission"));
  has(await tab.go("/clients"), "Not allowed");
  cluster.run(["acls", "add", "viewer", "--cluster", "--operation", "describe"]);
  assert.doesNotMatch(await tab.shows("/connectors", "orders-in"), /Restart/);
  const post = async () => (await fetch("/console/connectors", { method: "POST", body: new URLSearchParams("name=orders-in&action=pause") })).status;
  assert.deepEqual([await tab.page.evaluate(post), changes.length], [403, 3]);
});
