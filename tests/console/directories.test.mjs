// @ts-check
// Shows a node with three log directories, of which one is offline, while a replica moves between the others.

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
const [a, b, c] = ["a", "b", "c"].map((name) => join(home, name));

/** @type {import("node:child_process").ChildProcess} */
let node;
/** @type {Tab} */
let tab;
let address = "";

async function start() {
  const settings = ["--set", "listeners=PLAINTEXT://127.0.0.1:0", "--set", `log.dirs=${a},${b},${c}`];
  node = spawn(TIDEMARK_BINARY, settings, { stdio: ["ignore", "ignore", "pipe"] });
  let log = "";
  node.stderr?.on("data", (text) => (log += text));
  address = await eventually(() => /the console is at http:\/\/([\d.:]+)/.exec(log)?.[1] ?? assert.fail(log));
}

async function stop() {
  if (node.exitCode === null && node.kill("SIGTERM")) await once(node, "exit");
}

/** @param {string} line */
function run(line, input = "") {
  const { status, stderr } = spawnSync(TIDEMARK_BINARY, [...line.split(" "), "-b", address], { input });
  assert.equal(status, 0, `${line}: ${stderr}`);
}

/**
 * @param {string} path
 * @param {string[]} parts
 */
function shows(path, ...parts) {
  return eventually(async () => {
    const text = await tab.go(path);
    parts.forEach((part) => assert(text.includes(part), `no "${part}" in: ${text}`));
  });
}

before(async () => {
  await start();
  run("topics create orders -p 1");
  run("produce orders", `${"x".repeat(1000)}\n`.repeat(3000));
  run(`reassign move --broker 1 --topic orders --to ${a}`);
  await stop();
  rmSync(c, { recursive: true });
  await start();
  tab = await Tab.open(`http://${address}`);
});

after(async () => {
  await Promise.all([tab?.browser.close(), stop()]);
  rmSync(home, { recursive: true, force: true });
});

test("the overview and the list of brokers warn of an offline directory", async () => {
  await shows("", `the log directory ${c} is offline`);
  await shows("/brokers", "1 directory offline");
  await tab.check("brokers-with-directories");
});

test("a broker's page has the state of each directory, and the moves", async () => {
  run(`configs set --broker 1 cordoned.log.dirs=${a}`);
  await eventually(() => run(`reassign move --broker 1 --topic orders --to ${b} --throttle 1KB --no-wait`));
  await shows("/brokers/1", `${a} Online Cordoned`, `${b} Online`, `${c} Offline`, `orders-0 ${a} ${b}`);
  await tab.check("broker-directories");
});
