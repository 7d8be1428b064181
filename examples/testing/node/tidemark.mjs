// Gives a test of node:test a simulated Kafka cluster.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

/** @typedef {Record<string, string | number>} Fault For example `{ fault: "kill-broker", broker: 1 }`. */
/** @typedef {{ bootstrap_servers: string, schema_registry_url: string, control_url: string }} Addresses */

/**
 * Returns the cluster of `tidemark-sim app`, or else starts one that stops after the test.
 * @param {import("node:test").TestContext} t
 */
export async function startCluster(t) {
  const addresses = fromEnvironment() ?? (await serve(t));
  /** @param {RequestInit} [options] */
  async function request(options) {
    const response = await fetch(`${addresses.control_url}/faults`, options);
    const body = await response.text();
    if (!response.ok) throw new Error(`tidemark-sim: ${response.status}: ${body}`);
    return body;
  }
  return {
    brokers: addresses.bootstrap_servers.split(","),
    schemaRegistryUrl: addresses.schema_registry_url,
    /** @param {Fault} fault Injected now, or at the request that its field `on` names. */
    async inject(fault) {
      await request({ method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(fault) });
    },
    /** @returns {Promise<Fault[]>} The faults, each with its `state`. */
    faults: async () => JSON.parse(await request()),
  };
}

/** @returns {Addresses | undefined} */
function fromEnvironment() {
  const { KAFKA_BOOTSTRAP_SERVERS: servers, SCHEMA_REGISTRY_URL: registry, TIDEMARK_SIM_URL: control } = process.env;
  if (!servers || !registry || !control) return undefined;
  return { bootstrap_servers: servers, schema_registry_url: registry, control_url: control };
}

/**
 * @param {import("node:test").TestContext} t
 * @returns {Promise<Addresses>}
 */
async function serve(t) {
  const child = spawn("tidemark-sim", ["serve", "--json", "--until-stdin-closes"], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  await once(child, "spawn");
  const closed = once(child, "close");
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  t.after(async () => {
    child.stdin.end();
    for await (const finding of lines) t.diagnostic(finding);
    const [code, signal] = await closed;
    if (code !== 0) throw new Error(`tidemark-sim exited with ${code ?? signal}`);
  });
  const first = await lines.next();
  if (first.done) throw new Error("tidemark-sim exited before the cluster was ready");
  return JSON.parse(first.value);
}
