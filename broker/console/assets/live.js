// @ts-check
// Refreshes the content of a page whose `main` has `data-live`, while the page is visible. Every page with
// numbers shows their age.

const INTERVAL_MS = 5000;
const TIMEOUT_MS = 15000;
const AGE_INTERVAL_MS = 1000;

let loadedAt = Date.now();

/**
 * Whether a refresh would take away the user's focus, selection, input or open details.
 * @param {HTMLElement} main
 */
function isInUse(main) {
  const hasFocus = document.activeElement !== main && main.contains(document.activeElement);
  const hasInput = [...main.querySelectorAll("input")].some(
    (input) => input.checked !== input.defaultChecked || (input.type !== "checkbox" && input.value !== input.defaultValue),
  );
  const isReading = main.querySelector("details[open], .cursor") !== null || getSelection()?.type === "Range";
  return hasFocus || hasInput || isReading;
}

/** @param {HTMLElement} main */
function showAge(main) {
  const seconds = Math.round((Date.now() - loadedAt) / 1000);
  const age = seconds < 120 ? `${seconds} s` : `${Math.floor(seconds / 60)} min`;
  const label = main.querySelector(".age");
  const isLive = "live" in main.dataset;
  const pause = isLive && isInUse(main) ? ", paused while you use the page" : "";
  if (label && (isLive || main.querySelector("table, .stats"))) label.textContent = `${isLive ? "Updated" : "Loaded"} ${age} ago${pause}`;
}

/**
 * Says that the content is no longer current.
 * @param {HTMLElement} main
 * @param {string} reason
 */
function markStale(main, reason) {
  const notice = main.querySelector(".stale") ?? document.createElement("p");
  notice.className = "notice warn stale";
  notice.setAttribute("role", "status");
  notice.textContent = `This page is out of date. ${reason}`;
  if (!notice.isConnected) main.querySelector(".heading")?.after(notice);
}

/**
 * Replaces the content, and keeps the message about the last change and the positions of scrolled tables.
 * @param {HTMLElement} main
 * @param {Element} fresh
 */
function replace(main, fresh) {
  const flash = main.querySelector(".flash");
  const positions = [...main.querySelectorAll(".scroll")].map((table) => table.scrollLeft);
  if (flash && !fresh.querySelector(".flash")) (fresh.querySelector(".tabs") ?? fresh.querySelector(".heading"))?.after(flash);
  main.replaceChildren(...fresh.childNodes);
  loadedAt = Date.now();
  showAge(main);
  main.querySelectorAll(".scroll").forEach((table, index) => (table.scrollLeft = positions[index] ?? 0));
  document.dispatchEvent(new Event("refreshed"));
}

/** @param {HTMLElement} main */
async function refresh(main) {
  try {
    const response = await fetch(location.href, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    // The session has ended.
    if (response.redirected) return location.reload();
    const fresh = new DOMParser().parseFromString(await response.text(), "text/html").querySelector("main");
    if (!response.ok || !fresh) markStale(main, fresh?.querySelector("[role=alert]")?.textContent ?? "");
    else if (isInUse(main)) main.querySelector(".stale")?.remove();
    else replace(main, fresh);
  } catch {
    markStale(main, "The node does not respond.");
  }
}

/** @param {HTMLElement} main */
async function keepCurrent(main) {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, INTERVAL_MS));
    if (!document.hidden) await refresh(main);
  }
}

const main = document.querySelector("main");
if (main) {
  showAge(main);
  setInterval(() => showAge(main), AGE_INTERVAL_MS);
  if ("live" in main.dataset) void keepCurrent(main);
}

export {};
