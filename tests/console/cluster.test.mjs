// @ts-check
// Walks the console's tasks on three nodes with TLS, a login and ACLs. The tests run in order, and the last one
// kills a node.

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { Cluster, Tab, eventually, has } from "./harness.mjs";

/** A name that must stay text in a page and in a URL. */
const MARKUP = `<b id="injected">'&x=../#`;

const cluster = new Cluster(["--secure"]);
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

before(async () => {
  await cluster.ready();
  tab = await Tab.open(cluster.url);
  await logIn("admin", cluster.password);
});

after(() => Promise.all([tab?.browser.close(), cluster.stop()]));

test("a topic is created, and its records stay text", async () => {
  await tab.go("/create-topic");
  await tab.press("Create topic", { name: "orders", partitions: "1", replication_factor: "3" });
  cluster.run(["produce", "orders"], `${MARKUP}\n`.repeat(10));
  await eventually(async () => has(await tab.go("/topics/orders"), "injected"));
  await tab.check("records");
});

test("a group's offsets are reset after a preview", async () => {
  const consumer = cluster.start(["consume", "orders", "-g", MARKUP, "--from-beginning"]);
  await eventually(async () => has(await tab.go("/groups"), `${MARKUP} Stable 0 0 s 1`));
  await tab.press(MARKUP);
  has(await tab.press("Members"), "orders 0");
  await tab.check("group-members");
  has(await tab.press("Delete"), "The group has 1 member");
  has(await tab.press("Delete group"), "The group has members");
  consumer.kill("SIGTERM");
  await once(consumer, "exit");

  await tab.go("/groups?by_lag=true");
  await tab.press(MARKUP);
  await tab.press("Reset offsets");
  has(await tab.press("Preview", { to: "shift", value: "soon" }), "Enter a whole number");
  has(await tab.press("Preview", { value: "-4" }), "orders 0 10 6 4 Reads 4 again");
  await tab.check("group-reset");
  assert.equal(cluster.json(["groups"])[0].lag, 0);
  assert.match(await tab.press("Reset 1 partition"), /Lag in records 4 Lag in time [1-9]/);
  await tab.check("group");
  await tab.go("/groups");
  await tab.check("groups");
});

test("an open transaction names the group that it blocks, and is aborted", async () => {
  const producer = cluster.start(["produce", "orders", "--transactional-id", MARKUP]);
  producer.stdin.write("a\nb\n");
  await eventually(async () => has(await tab.go("/transactions"), `${MARKUP} Ongoing`, "orders-0"));
  await tab.check("transactions");
  await tab.press(MARKUP);
  await eventually(async () => {
    await tab.page.reload();
    has(await tab.text(), `orders-0 10 12 2 ${MARKUP} after 4 more records`);
  });
  await tab.check("transaction");
  await tab.press("Abort");
  has(await tab.press("Abort transaction"), "Aborted the transaction");
  producer.stdin.end();
  assert.notEqual((await once(producer, "exit"))[0], 0, "a fenced producer cannot commit");
  await eventually(async () => has(await tab.go("/transactions/all"), `${MARKUP} Empty`));
  has(await tab.go("/transactions/hanging"), "No hanging transactions");
});

test("a user has only the rights of its ACLs", async () => {
  await tab.go("/users/create");
  has(await tab.press("Create user", { name: "alice", password: "first", repeated: "other" }), "passwords differ");
  has(await tab.press("Create user", { password: "first", repeated: "first" }), "Created user alice");
  await tab.check("users");
  await tab.go("/users/password?name=alice");
  await tab.press("Change password", { password: "second", repeated: "second" });
  await tab.go("/acls/add?resource=GROUP");
  await tab.page.click("[value=DESCRIBE]");
  await tab.check("acl-form");
  has(await tab.press("Add ACLs", { principal: "alice", name: "*" }), "User:alice Allow Describe Group *");
  await tab.check("acls");

  await logIn("alice", "second");
  try {
    await eventually(async () => has(await tab.go("/groups"), MARKUP));
    await tab.press(MARKUP);
    await tab.press("Delete");
    has(await tab.press("Delete group"), "Not allowed");
    for (const path of ["/users", "/acls", "/quotas", "/quorum", "/reassignments"]) {
      has(await tab.go(path), "Not allowed");
    }
  } finally {
    await logIn("admin", cluster.password);
  }
  await tab.go("/acls?principal=alice");
  await tab.press("Delete");
  has(await tab.press("Delete ACL"), "No ACLs");
  await tab.go("/users/delete?name=alice");
  has(await tab.press("Delete user"), "Deleted user alice");
});

test("a quota is set, edited and deleted", async () => {
  await tab.go("/quotas/add");
  await tab.check("quota-form");
  has(await tab.press("Set quota", { "client-id": MARKUP, producer_byte_rate: "1048576" }), "Produce rate 1 MiB/s");
  await tab.check("quotas");
  await tab.press("Edit");
  await tab.press("Set quota", { producer_byte_rate: "", request_percentage: "50" });
  assert.deepEqual(cluster.json(["quotas"]), [{ entity: { client_id: MARKUP }, values: { request_percentage: 50 } }]);
  await tab.press("Delete");
  has(await tab.press("Delete quotas"), "No quotas");
});

test("the other pages are accessible", async () => {
  const paths = ["", "/topics", "/schemas", "/brokers", "/brokers/2", "/brokers/2/configs", "/quorum"];
  for (const path of [...paths, "/connections", "/timeline", "/partitions/orders/0"]) {
    assert.equal((await tab.page.goto(`${cluster.url}/console${path}`)).status(), 200, path);
    await tab.check(path.slice(1).replaceAll("/", "-") || "overview");
  }
});

test("pages work without a node, and a reassignment to it is cancelled", async () => {
  const move = (/** @type {string} */ brokers) =>
    tab.go(`/reassignments/plan?goal=move&topics=orders&partition=0&brokers=${brokers}&preview=true`);
  has(await move("1,2"), "from 3 replicas to 2");
  await tab.page.click("[name=fewer]");
  await tab.press("Move 1 partition");
  await eventually(async () => has(await move("1,2"), "Nothing to move"));

  process.kill(cluster.nodes[2].pid, "SIGKILL");
  assert.match(await tab.go("/brokers"), /Broker 3 (Not responding|Offline)/);
  await eventually(async () => has(await tab.go("/brokers"), "Broker 3 Offline"));
  has(await tab.go("/brokers/3"), "Broker 3 is not responding");
  await eventually(async () => has(await tab.go("/groups"), `${MARKUP} Empty 7`));

  has(await move("1,3"), "orders-0 1 2 1 3");
  await tab.check("reassignment-plan");
  // Metadata responses may still list the killed broker, which the throttle must not depend on.
  has(await tab.press("Move 1 partition", { throttle: "5" }), "Started to move 1 partition", "Throttle 5 MiB/s");
  await tab.check("reassignments");
  has(await tab.go("/topics/orders/partitions"), "orders-0 Moving");
  has(await tab.go("/partitions/orders/0"), "Moving", "Being added");
  await eventually(async () => has(await tab.go("/reassignments"), "broker 3 is offline or fenced"));
  await tab.press("Cancel all");
  await tab.press("Cancel reassignment");
  await eventually(async () => assert.doesNotMatch(await tab.shows("/reassignments", "No reassignment"), /still throttled/));

  await tab.go(`/groups/delete?id=${encodeURIComponent(MARKUP)}`);
  has(await tab.press("Delete group"), "No groups");
});
