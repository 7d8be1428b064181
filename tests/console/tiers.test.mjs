// @ts-check
// Shows a tiered topic while its object store is missing, and after the store has taken its segments.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Cluster, Tab, eventually } from "./harness.mjs";

const home = mkdtempSync(join(tmpdir(), "tidemark-console-"));
/** The store's errors name this directory, which must stay text. */
const store = join(home, "<b/id=injected>");
const settings = [
  `tidemark.remote.storage.url=file://${store}`,
  "remote.log.manager.task.interval.ms=300",
  "rlmm.config.remote.log.metadata.topic.num.partitions=1",
];
const cluster = new Cluster(["--nodes", "1", ...settings.flatMap((setting) => ["--set", setting])]);

/** @type {Tab} */
let tab;

/**
 * @param {string} path
 * @param {RegExp[]} patterns
 */
function shows(path, ...patterns) {
  return eventually(async () => {
    const text = await tab.go(path);
    patterns.forEach((pattern) => assert.match(text, pattern));
    return text;
  });
}

before(async () => {
  await cluster.ready();
  tab = await Tab.open(cluster.url);
});

after(async () => {
  await Promise.all([tab?.browser.close(), cluster.stop()]);
  rmSync(home, { recursive: true, force: true });
});

test("the form creates a tiered topic", async () => {
  await tab.go("/create-topic");
  const configs = "segment.bytes=1048576\nlocal.retention.bytes=1";
  const fields = { name: "events", partitions: "1", retention_ms: "-1", local_retention_ms: "3600000", configs };
  assert.match(await tab.press("Create topic", fields), /needs tiered storage/);
  await tab.check("tiers-create");
  await tab.press("Create topic", { tiered: "true" });
  const [topic] = cluster.json(["topics", "describe", "events"]);
  assert.equal(topic.configs["remote.storage.enable"], "true");
  assert.equal(topic.configs["local.retention.ms"], "3600000");
});

test("a failing store is shown with its cause, and with the segments that wait", async () => {
  cluster.run(["produce", "events"], `${"x".repeat(1000)}\n`.repeat(4000));
  const failure = /Broker 1: tiered storage fails: cannot open the object store: .*id=injected/;
  await shows("/topics/events/partitions", failure, /events-0 none 0 B 0 to 3,999 [\d.]+ MiB [\d.]+ \w+ in \d+ segments/);
  await tab.check("tiers-failing");
  await shows("", failure, /Degraded/);
  await tab.check("tiers-overview");
});

test("both tiers are shown once the store works", async () => {
  mkdirSync(store, { recursive: true });
  await shows("/topics/events/partitions", /events-0 0 to [\d,]+ [\d.]+ MiB [1-9][\d,]* to 3,999 [\d.]+ \w+ nothing/);
  await tab.check("tiers");
  await shows("", /Healthy/);
  await shows("/topics", /events Tiered .* local, [\d.]+ MiB remote/);
  await tab.check("tiers-list");
  await shows("/topics/events/delete", /its segments in the object store \([\d.]+ MiB\)/);
  await shows("/topics/__remote_log_metadata/delete", /every tiered topic unreadable/);
  await shows("/topics/events/config?name=remote.storage.enable", /Turning tiered storage off deletes/);
});

test("a topic that is not tiered has no tiers", async () => {
  cluster.run(["topics", "create", "plain"]);
  assert.doesNotMatch(await shows("/topics/plain/partitions", /plain-0/), /Tiered storage|object store/);
});
