// @ts-check
// Logs in to the console with an OAuth token, and with a client certificate that the browser presents.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Tab, eventually, has } from "./harness.mjs";

const { TIDEMARK_BINARY = "" } = process.env;
const home = mkdtempSync(join(tmpdir(), "tidemark-console-"));
const provider = generateKeyPairSync("rsa", { modulusLength: 2048 });
/** @type {import("node:child_process").ChildProcess} */
let node;
/** @type {Tab[]} */
const tabs = [];

async function freePort() {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  await once(server.close(), "close");
  return port;
}
const [oauth, mutual] = [await freePort(), await freePort()];

/** @param {string} line */
function run(line) {
  const [program = "", ...words] = line.split(" ");
  execFileSync(program, words, { cwd: home, stdio: "pipe" });
}

/**
 * @param {string} sub
 * @param {number} seconds The time until it expires.
 */
function token(sub, seconds, key = provider.privateKey) {
  const claims = { sub, iss: "https://login.example", aud: "kafka", exp: Math.floor(Date.now() / 1000) + seconds };
  const signed = [{ alg: "RS256", kid: "k" }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return `${signed}.${sign("sha256", Buffer.from(signed), key).toString("base64url")}`;
}

/**
 * A browser whose only certificate is that of `user`, and which presents it without asking.
 * @param {string} user
 */
async function browserOf(user) {
  const [own, origin] = [join(home, user), `https://127.0.0.1:${mutual}`];
  [".pki/nssdb", "profile/Default"].forEach((directory) => mkdirSync(join(own, directory), { recursive: true }));
  run(`openssl pkcs12 -export -in ${user}.crt -inkey ${user}.key -out ${user}.p12 -passout pass:secret`);
  run(`certutil -N -d sql:${user}/.pki/nssdb --empty-password`);
  run(`pk12util -i ${user}.p12 -d sql:${user}/.pki/nssdb -W secret`);
  const exceptions = { auto_select_certificate: { [`${origin},*`]: { setting: { filters: [{}] } } } };
  writeFileSync(join(own, "profile/Default/Preferences"), JSON.stringify({ profile: { content_settings: { exceptions } } }));
  const tab = await Tab.open(origin, { userDataDir: join(own, "profile"), env: { ...process.env, HOME: own } });
  tabs.push(tab);
  return tab;
}

/** @param {Tab} tab */
function principal(tab) {
  return tab.page.$eval(".account strong", (/** @type {any} */ name) => name.textContent);
}

before(async () => {
  const create = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc";
  run(`${create} -subj /CN=ca -keyout ca.key -out ca.pem`);
  for (const name of ["node", "ann", "bob"]) {
    const extensions = "-addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1";
    run(`${create} -CA ca.pem -CAkey ca.key -subj /CN=${name} ${extensions} -keyout ${name}.key -out ${name}.crt`);
  }
  writeFileSync(join(home, "node.pem"), ["node.key", "node.crt"].map((name) => readFileSync(join(home, name))).join(""));
  writeFileSync(join(home, "keys.json"), JSON.stringify({ keys: [{ ...provider.publicKey.export({ format: "jwk" }), kid: "k" }] }));
  const settings = [
    `listeners=SSL://127.0.0.1:${mutual},SASL_SSL://127.0.0.1:${oauth}`,
    "inter.broker.listener.name=SSL",
    "ssl.keystore.location=node.pem",
    "ssl.truststore.location=ca.pem",
    "listener.name.ssl.ssl.client.auth=required",
    "sasl.enabled.mechanisms=OAUTHBEARER",
    `sasl.oauthbearer.jwks.endpoint.url=file://${home}/keys.json`,
    "sasl.oauthbearer.expected.issuer=https://login.example",
    "sasl.oauthbearer.expected.audience=kafka",
    "sasl.oauthbearer.clock.skew.seconds=0",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:CN=node;User:CN=ann;User:carol",
  ];
  node = spawn(TIDEMARK_BINARY, settings.map((setting) => `--set=${setting}`), { cwd: home, stdio: ["ignore", "ignore", "pipe"] });
  let log = "";
  node.stderr?.on("data", (text) => (log += text));
  await eventually(() => has(log, "the console is at"));
});

after(async () => {
  await Promise.all([...tabs.map((tab) => tab.browser.close()), node.kill("SIGTERM") && once(node, "exit")]);
  rmSync(home, { recursive: true, force: true });
});

test("a token logs in as its subject, until it expires", async () => {
  const tab = await Tab.open(`https://127.0.0.1:${oauth}`);
  tabs.push(tab);
  assert.doesNotMatch(has(await tab.go("/topics"), "OAuth bearer token"), /Password/);
  await tab.check("login-token");
  const foreign = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
  for (const invalid of [token("carol", -60), token("carol", 600, foreign)]) {
    has(await tab.press("Log in with the token", { token: invalid }), "invalid or has expired");
  }
  await tab.press("Log in with the token", { token: token("carol", 15) });
  assert.equal(await principal(tab), "User:carol");
  await tab.go("/create-topic");
  has(await tab.press("Create topic", { name: "secret" }), "Created topic secret");
  await tab.shows("/topics", "OAuth bearer token");
});

test("a certificate logs in as its subject, with that principal's rights", async () => {
  const ann = await browserOf("ann");
  has(await ann.go("/topics"), "secret");
  assert.equal(await principal(ann), "User:CN=ann");
  await ann.go("/create-topic");
  has(await ann.press("Create topic", { name: "own" }), "Created topic own");
  const bob = await browserOf("bob");
  assert.doesNotMatch(await bob.go("/topics"), /secret/);
  assert.equal(await principal(bob), "User:CN=bob");
  has(await bob.go("/clients"), "Not allowed");
});
