// @ts-check
// The Records tab: continues a search step by step, and follows the topic.
//
// Each step requests the page again, and moves the rows of the response into the table. Offsets stay inside the
// URLs that the node writes, so they never become JavaScript numbers.

/** The time after which a search stops until the user continues it. */
const SEARCH_TIME_MAX_MS = 60_000;
const FOLLOW_INTERVAL_MS = 1_000;
/** The most rows that the table keeps while it follows the topic. */
const FOLLOWED_ROWS_MAX = 500;

/**
 * @typedef {object} Step
 * @property {string} state `done`, `full`, `failed` or `paused`
 * @property {Element[]} rows
 * @property {Element[]} notices
 * @property {number} records the records that the step has read
 * @property {number} bytes
 * @property {number} remaining the number of offsets that are left
 * @property {string | null} next the URL of the next step
 * @property {string | null} follow the URL of the records after this step
 */

/**
 * @param {string} id
 * @param {Document} page
 * @returns {HTMLElement}
 */
function element(id, page = document) {
  const found = page.getElementById(id);
  if (!found) throw new Error(page.querySelector("main h1")?.textContent ?? "The response has no records");
  return found;
}

/**
 * @param {Document} page
 * @returns {Step}
 */
function readStep(page) {
  const data = element("results", page).dataset;
  return {
    state: data.state ?? "done",
    rows: [...element("rows", page).children],
    notices: [...element("notices", page).children],
    records: Number(data.records),
    bytes: Number(data.bytes),
    remaining: Number(data.remaining),
    next: page.getElementById("next")?.getAttribute("href") ?? null,
    follow: data.follow ?? null,
  };
}

/**
 * @param {string | URL} url
 * @param {AbortSignal} signal
 * @returns {Promise<Step>}
 */
async function fetchStep(url, signal) {
  const response = await fetch(url, { signal });
  return readStep(new DOMParser().parseFromString(await response.text(), "text/html"));
}

/** @param {number} count */
function formatCount(count) {
  return count.toLocaleString("en-US");
}

/** @param {number} bytes */
function formatBytes(bytes) {
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), 4);
  return `${(bytes / 1024 ** power).toFixed(power === 0 ? 0 : 1)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** @param {unknown} error */
function describe(error) {
  return error instanceof Error && !(error instanceof TypeError) ? error.message : "The node is not responding";
}

/** The table of records, with one search or one follower running at a time. */
class Results {
  rows = element("rows");
  stopButton = element("stop");
  nextLink = document.getElementById("next");
  followButton = document.getElementById("follow");
  pageSize = Number(element("results").dataset.limit);
  last = readStep(document);
  followUrl = this.last.follow;
  read = { records: this.last.records, bytes: this.last.bytes };
  /** The number of rows that the current page still lacks. */
  lacking = this.pageSize - this.last.rows.length;
  /** @type {AbortController | null} */
  running = null;

  start() {
    this.stopButton.addEventListener("click", () => this.running?.abort());
    window.addEventListener("pagehide", () => this.running?.abort());
    this.nextLink?.addEventListener("click", (event) => {
      event.preventDefault();
      void this.search();
    });
    this.followButton?.removeAttribute("hidden");
    this.followButton?.addEventListener("click", () => {
      const isFollowing = this.followButton?.getAttribute("aria-pressed") === "true";
      if (isFollowing) this.running?.abort();
      else void this.follow();
    });
    if (this.last.state === "paused") void this.search();
    else this.report("");
  }

  /** Stops what is running, and returns the signal of its successor. */
  takeOver() {
    this.running?.abort();
    this.running = new AbortController();
    return this.running.signal;
  }

  /** Runs steps until a page of rows has been added, the search has ended, or the user stops it. */
  async search() {
    const signal = this.takeOver();
    const deadline = performance.now() + SEARCH_TIME_MAX_MS;
    if (this.lacking <= 0) this.lacking = this.pageSize;
    this.showSearching(true);
    let outcome = "";
    try {
      do {
        this.report("Searching…");
        const url = new URL(this.last.next ?? "", location.href);
        url.searchParams.set("limit", String(this.lacking));
        this.append(await fetchStep(url, signal));
      } while (this.last.state === "paused" && this.lacking > 0 && performance.now() < deadline);
    } catch (error) {
      outcome = signal.aborted ? "Stopped." : `${describe(error)}.`;
    }
    this.showSearching(false);
    this.report(outcome);
  }

  /** @param {Step} step */
  append(step) {
    this.rows.append(...step.rows);
    // A skipped batch is reported by one step only, so its notice has to stay.
    const notices = element("notices");
    notices.replaceChildren(...notices.querySelectorAll(".skipped"), ...step.notices);
    this.last = step;
    this.lacking -= step.rows.length;
    this.read.records += step.records;
    this.read.bytes += step.bytes;
  }

  /** @param {boolean} isSearching */
  showSearching(isSearching) {
    const hadFocus = document.activeElement === this.nextLink || document.activeElement === this.stopButton;
    this.stopButton.hidden = !isSearching;
    element("results").classList.toggle("searching", isSearching);
    if (!this.nextLink) return;
    this.nextLink.hidden = isSearching || this.last.next === null;
    this.nextLink.textContent = this.lacking > 0 ? "Continue" : "More records";
    if (hadFocus) (isSearching ? this.stopButton : this.nextLink).focus({ preventScroll: true });
  }

  /** @param {string} outcome */
  report(outcome) {
    const shown = `${formatCount(this.rows.querySelectorAll("tr:not(.gap)").length)} shown.`;
    const records = `${formatCount(this.read.records)} record${this.read.records === 1 ? "" : "s"}`;
    const rest = this.last.next === null ? "End of the search." : `${formatCount(this.last.remaining)} offsets remain.`;
    element("progress").textContent = `${outcome} ${shown} Read ${records} (${formatBytes(this.read.bytes)}). ${rest}`;
  }

  /** Adds the newest records at the top, once a second while the page is visible. */
  async follow() {
    const signal = this.takeOver();
    const show = (/** @type {boolean} */ isFollowing) => {
      this.followButton?.setAttribute("aria-pressed", String(isFollowing));
      this.report(isFollowing ? "Following." : "");
    };
    signal.addEventListener("abort", () => show(false));
    show(true);
    while (!signal.aborted && this.followUrl) {
      try {
        if (!document.hidden) this.prepend(await fetchStep(this.followUrl, signal));
        show(true);
      } catch (error) {
        if (!signal.aborted) this.report(`${describe(error)}. Trying again.`);
      }
      await new Promise((resolve) => setTimeout(resolve, FOLLOW_INTERVAL_MS));
    }
  }

  /** @param {Step} step */
  prepend(step) {
    if (step.remaining > 0) {
      const gap = Object.assign(document.createElement("tr"), { className: "gap" });
      const text = `Skipped ${formatCount(step.remaining)} offsets to stay at the end of the topic.`;
      Object.assign(gap.insertCell(), { colSpan: 5, textContent: text });
      this.rows.prepend(gap);
    }
    this.rows.prepend(...step.rows);
    element("notices").replaceChildren(...step.notices);
    this.followUrl = step.follow;
    this.read.records += step.records;
    this.read.bytes += step.bytes;
    const excess = [...this.rows.children].slice(FOLLOWED_ROWS_MAX);
    excess.forEach((row) => row.remove());
    // Older records would no longer join the last row.
    if (excess.length > 0) this.nextLink?.remove();
  }
}

/** Shows the field for an offset or a time only when the chosen start needs it. */
function linkStartToField() {
  const start = /** @type {HTMLSelectElement} */ (element("from"));
  const field = /** @type {HTMLInputElement} */ (element("at"));
  const update = () => {
    const isTime = start.value === "time";
    element("at-field").hidden = field.disabled = !isTime && start.value !== "offset";
    field.labels?.forEach((label) => (label.textContent = isTime ? "Time (UTC)" : "Offset"));
    field.placeholder = isTime ? new Date().toISOString().slice(0, 16).replace("T", " ") : "0";
  };
  start.addEventListener("change", update);
  update();
}

linkStartToField();
if (document.getElementById("results")) new Results().start();
