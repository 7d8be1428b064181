// @ts-check
// The behaviour that all pages share. The listeners are on the document, so they survive a refresh of the content.

import "./chart.js";
import "./live.js";

/** How long a button says that it has copied, in milliseconds. */
const COPIED_MS = 1500;

/**
 * Copies the text of the element that a button's `data-copy` selects.
 * @param {HTMLElement} button
 */
async function copy(button) {
  const source = document.querySelector(button.dataset.copy ?? "");
  if (!source) return;
  try {
    await navigator.clipboard.writeText(source.textContent ?? "");
  } catch {
    // A page without TLS has no clipboard, except on localhost. The user can copy the selection.
    getSelection()?.selectAllChildren(source);
    return;
  }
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
  if (button instanceof HTMLElement) void copy(button);
  if (target.closest("[data-back]")) history.back();
});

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
