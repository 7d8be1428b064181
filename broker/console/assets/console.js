// @ts-check
// The behaviour that all pages share. The listeners are on the document, so they survive a refresh of the content.

import "./chart.js";
import "./live.js";

/** How long a button says that it has copied, in milliseconds. */
const COPIED_MS = 1500;

/**
 * Copies the percent-encoded text in a button's `data-copy`. A page without TLS has no `navigator.clipboard`.
 * @param {HTMLElement} button
 */
function copy(button) {
  const write = (/** @type {ClipboardEvent} */ event) => {
    event.clipboardData?.setData("text/plain", decodeURIComponent(button.dataset.copy ?? ""));
    event.preventDefault();
  };
  document.addEventListener("copy", write);
  const isCopied = document.execCommand("copy");
  document.removeEventListener("copy", write);
  if (!isCopied) return;
  button.dataset.label ??= button.textContent ?? "";
  button.textContent = "Copied";
  setTimeout(() => (button.textContent = button.dataset.label ?? ""), COPIED_MS);
}

/** Lets the keyboard scroll the tables and texts that do not fit. */
function markScrollable() {
  for (const element of document.querySelectorAll(".scroll, pre")) {
    if (element.scrollWidth > element.clientWidth || element.scrollHeight > element.clientHeight) {
      element.setAttribute("tabindex", "0");
    }
  }
}

document.addEventListener("click", ({ target }) => {
  if (!(target instanceof Element)) return;
  const button = target.closest("[data-copy]");
  if (button instanceof HTMLElement) copy(button);
  if (target.closest("[data-back]")) history.back();
});

// A form that changes something is sent once. A page that the browser restores may send it again.
document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || form.method !== "post") return;
  if (form.ariaBusy === "true") event.preventDefault();
  form.ariaBusy = "true";
});
addEventListener("pageshow", () => document.querySelectorAll("form[aria-busy]").forEach((form) => (form.ariaBusy = null)));

document.addEventListener("change", ({ target }) => {
  const isField = target instanceof HTMLSelectElement || target instanceof HTMLInputElement;
  if (isField && "submit" in target.dataset) target.form?.requestSubmit();
});

document.addEventListener("keydown", (event) => {
  const isTyping = event.target instanceof Element && event.target.matches("input, textarea, select");
  const search = document.querySelector("input[type=search]");
  if (event.key !== "/" || event.ctrlKey || event.metaKey || isTyping || !(search instanceof HTMLInputElement)) return;
  event.preventDefault();
  search.select();
  search.focus();
});

markScrollable();
addEventListener("resize", markScrollable);
document.addEventListener("toggle", markScrollable, true);
document.addEventListener("refreshed", markScrollable);
