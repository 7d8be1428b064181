// @ts-check
// Starts a cluster with `tidemark local`, and uses its console in headless Chromium.
// `cargo xtask ci console` installs Puppeteer and axe, and sets the environment.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const { TIDEMARK_BINARY = "", TIDEMARK_CHROMIUM = "", TIDEMARK_CONSOLE_HOME = "" } = process.env;
assert(TIDEMARK_BINARY && TIDEMARK_CHROMIUM && TIDEMARK_CONSOLE_HOME, "run this with `cargo xtask ci console`");
const require = createRequire(join(TIDEMARK_CONSOLE_HOME, "package.json"));

const WAIT_MS_MAX = 60_000;

/**
 * Repeats `check` until it no longer throws, and returns its result.
 * @template T
 * @param {() => T | Promise<T>} check
 * @returns {Promise<T>}
 */
export async function eventually(check) {
  for (const deadline = Date.now() + WAIT_MS_MAX; ; await sleep(200)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

/**
 * Returns `text`, which must contain all `parts`.
 * @param {string} text
 * @param {string[]} parts
 */
export function has(text, ...parts) {
  parts.forEach((part) => assert(text.includes(part), `no "${part}" in: ${text}`));
  return text;
}

export class Cluster {
  /** @type {{pid: number, state: string, address: string}[]} */
  nodes = [];
  /** @type {import("node:child_process").ChildProcess[]} */
  #children = [];
  #data = mkdtempSync(join(tmpdir(), "tidemark-console-"));

  /** @param {string[]} options The options of `tidemark local`. */
  constructor(options) {
    this.isSecure = options.includes("--secure");
    const words = ["local", "--port", "0", "--data", this.#data, ...options];
    this.#children.push(spawn(TIDEMARK_BINARY, words, { stdio: "ignore" }));
  }

  /** Waits until all nodes are running. */
  async ready() {
    const status = ["local", "--data", this.#data, "status", "--output", "json"];
    await eventually(() => {
      this.nodes = JSON.parse(spawnSync(TIDEMARK_BINARY, status, { encoding: "utf8" }).stdout);
      assert(this.nodes.every(({ state }) => state === "running"));
      const live = this.json(["cluster", "brokers"]).filter((/** @type {any} */ broker) => !broker.fenced);
      assert.equal(live.length, this.nodes.length);
    });
  }

  get url() {
    return `${this.isSecure ? "https" : "http"}://${this.nodes[0].address}`;
  }

  get password() {
    return readFileSync(join(this.#data, "security/admin.password"), "utf8").trim();
  }

  /** @param {string[]} words */
  #command(words) {
    const login = this.isSecure ? ["--command-config", join(this.#data, "security/admin.properties")] : [];
    return [...words, "--bootstrap-server", this.nodes[0].address, ...login];
  }

  /**
   * Runs a client command that must succeed, and returns its output.
   * @param {string[]} words
   */
  run(words, input = "") {
    const options = { input, encoding: /** @type {const} */ ("utf8"), timeout: WAIT_MS_MAX };
    const { status, stdout, stderr } = spawnSync(TIDEMARK_BINARY, this.#command(words), options);
    assert.equal(status, 0, `${words.join(" ")}: ${stderr}`);
    return stdout;
  }

  /** @param {string[]} words */
  json(words) {
    return JSON.parse(this.run([...words, "--output", "json"]));
  }

  /**
   * Starts a client command that runs until it is killed or the cluster stops.
   * @param {string[]} words
   */
  start(words) {
    const child = spawn(TIDEMARK_BINARY, this.#command(words), { stdio: ["pipe", "ignore", "ignore"] });
    this.#children.push(child);
    return child;
  }

  async stop() {
    const [local, ...clients] = this.#children;
    clients.forEach((client) => client.kill("SIGKILL"));
    if (local.exitCode === null && local.kill("SIGTERM")) await once(local, "exit");
    rmSync(this.#data, { recursive: true, force: true });
  }
}

/** One browser tab. A script error or a violation of the CSP fails the next call of `check`. */
export class Tab {
  /** @type {string[]} */
  #errors = [];

  /**
   * @param {string} origin
   * @param {object} more Further options of the browser.
   */
  static async open(origin, more = {}) {
    // Chromium's sandbox does not start as root or in most containers. `tidemark local` has its own CA.
    const options = { executablePath: TIDEMARK_CHROMIUM, args: ["--no-sandbox"], pipe: true, acceptInsecureCerts: true };
    const browser = await require("puppeteer-core").launch({ ...options, ...more });
    return new Tab(origin, browser, await browser.newPage());
  }

  /**
   * @param {string} origin
   * @param {any} browser
   * @param {any} page
   */
  constructor(origin, browser, page) {
    this.origin = origin;
    this.browser = browser;
    this.page = page;
    page.on("pageerror", (/** @type {Error} */ error) => this.#errors.push(error.message));
    page.on("console", (/** @type {any} */ message) => {
      if (message.text().includes("Content Security Policy")) this.#errors.push(message.text());
    });
  }

  /**
   * Opens a page below /console, and returns its text.
   * @param {string} path
   */
  async go(path) {
    await this.page.goto(`${this.origin}/console${path}`);
    return this.text();
  }

  /**
   * Opens a page until it has all `parts`, and returns its text.
   * @param {string} path
   * @param {string[]} parts
   */
  shows(path, ...parts) {
    return eventually(async () => has(await this.go(path), ...parts));
  }

  /**
   * The text of the page's content, with single spaces.
   * @returns {Promise<string>}
   */
  async text() {
    return (await this.page.$eval("main", (/** @type {any} */ main) => main.innerText)).replace(/\s+/g, " ");
  }

  /**
   * Fills in fields by their IDs, and follows the first link or button of the content whose text starts with
   * `label`. Returns the text of the next page.
   * @param {string} label
   * @param {Record<string, string>} fields
   */
  async press(label, fields = {}) {
    const act = (/** @type {any} */ main, /** @type {string} */ label, /** @type {object} */ fields) => {
      for (const [id, value] of Object.entries(fields)) main.querySelector(`#${id}`).value = value;
      const controls = [...main.querySelectorAll("button"), ...main.querySelectorAll("a")];
      const control = controls.find((control) => control.textContent.trim().startsWith(label));
      if (!control) throw new Error(`no "${label}" in: ${main.innerText}`);
      control.click();
    };
    await Promise.all([this.page.waitForNavigation(), this.page.$eval("main", act, label, fields)]);
    return this.text();
  }

  /**
   * Checks the page's accessibility and its width on a phone, and saves a screenshot.
   * @param {string} name
   */
  async check(name) {
    await this.page.setViewport({ width: 390, height: 800 });
    const width = await this.page.evaluate("document.documentElement.scrollWidth");
    await this.page.setViewport({ width: 1280, height: 720 });
    await this.page.screenshot({ path: join(TIDEMARK_CONSOLE_HOME, `${name}.png`), fullPage: true });
    await this.page.evaluate(require("axe-core").source);
    const violations = await this.page.evaluate(
      `axe.run({ runOnly: ["wcag2a", "wcag2aa"], resultTypes: ["violations"] })
        .then(({ violations }) => violations.map(({ id, nodes }) => id + ": " + nodes[0].html))`,
    );
    assert.deepEqual([...violations, ...this.#errors.splice(0)], [], name);
    assert(width <= 390, `${name} is ${width} pixels wide on a phone`);
    assert.equal(await this.page.$("#injected"), null, `${name} renders a user's text as HTML`);
  }
}
