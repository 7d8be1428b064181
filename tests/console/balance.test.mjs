// @ts-check
// Shows and runs the balancer on a node whose replicas are all in one of its two log directories.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Tab, eventually } from "./harness.mjs";

const { TIDEMARK_BINARY = "" } = process.env;
const home = realpathSync(mkdtempSync(join(tmpdir(), "tidemark-console-")));
const THROTTLE = "tidemark.balancer.throttle.bytes.per.second";
const SETTINGS = [
  "listeners=PLAINTEXT://127.0.0.1:0",
  `log.dirs=${join(home, "a")},${join(home, "b")}`,
  "tidemark.balancer.tolerance.bytes=1000",
  "tidemark.balancer.disk.limit.percent=100",
];

const node = spawn(TIDEMARK_BINARY, SETTINGS.map((setting) => `--set=${setting}`), { stdio: ["ignore", "ignore", "pipe"] });
/** @type {Tab} */
let tab;
let address = "";

/** @param {string} line */
function run(line) {
  const { status, stderr } = spawnSync(TIDEMARK_BINARY, [...line.split(" "), "-b", address]);
  assert.equal(status, 0, `${line}: ${stderr}`);
}

/** @param {string[]} parts */
function shows(...parts) {
  return eventually(async () => {
    const text = await tab.go("/balance");
    parts.forEach((part) => assert(text.includes(part), `no "${part}" in: ${text}`));
  });
}

before(async () => {
  let log = "";
  node.stderr.on("data", (text) => (log += text));
  address = await eventually(() => /the console is at http:\/\/([\d.:]+)/.exec(log)?.[1] ?? assert.fail(log));
  run("topics create orders -p 4");
  run("perf produce orders --keys 1000 --records 4000");
  run(`reassign move --broker 1 --topic orders --to ${join(home, "a")}`);
  run(`configs set --broker-defaults ${THROTTLE}=10000`);
  tab = await Tab.open(`http://${address}`);
});

after(async () => {
  node.kill("SIGTERM");
  await Promise.all([tab?.browser.close(), once(node, "exit")]);
  rmSync(home, { recursive: true, force: true });
});

test("the page shows the plan, runs it, and names the reason of each move", async () => {
  await shows("Balancer off", "Even out a broker's directories");
  await tab.check("balance-plan");
  await tab.go("/balance/run");
  await tab.press("Balance");
  await shows("Running moves", "Within broker 1");
  await tab.check("balance-running");
  run(`configs delete --broker-defaults ${THROTTLE}`);
  await shows("Balancer off", "No further move is planned");
});
