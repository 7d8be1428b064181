// @ts-check
// Shows the values of a chart at the time under the pointer.

/** @typedef {[position: number, wallMs: number, text: string]} Reading */

/** A series has no value further from the pointer than this part of the chart's width. */
const DISTANCE_MAX = 0.05;

/**
 * The reading of a series that is nearest to a position.
 * @param {HTMLElement} legendItem
 * @param {number} position from 0 to 1
 * @returns {Reading | undefined}
 */
function nearest(legendItem, position) {
  /** @type {Reading[]} */
  const readings = JSON.parse(legendItem.dataset.readings ?? "[]");
  const distance = (/** @type {Reading} */ reading) => Math.abs(reading[0] - position);
  return readings.filter((it) => distance(it) < DISTANCE_MAX).sort((a, b) => distance(a) - distance(b))[0];
}

/**
 * @param {Element} canvas
 * @param {number} clientX
 */
function showCursor(canvas, clientX) {
  const { left, width } = canvas.getBoundingClientRect();
  const values = [...(canvas.closest(".chart")?.querySelectorAll("li") ?? [])].flatMap((item) => {
    const reading = nearest(item, (clientX - left) / width);
    return reading ? [{ name: item.firstChild?.textContent?.trim(), reading }] : [];
  });
  if (!values[0]) return;
  const [position, wallMs] = values[0].reading;
  const cursor = canvas.appendChild(document.createElement("div"));
  cursor.className = position > 0.5 ? "cursor flipped" : "cursor";
  cursor.style.left = `${position * 100}%`;
  const lines = values.map(({ name, reading }) => `${name}: ${reading[2]}`);
  const time = `${new Date(wallMs).toISOString().slice(11, 19)} UTC`;
  cursor.appendChild(document.createElement("span")).textContent = [time, ...lines].join("\n");
}

const hideCursor = () => document.querySelector(".cursor")?.remove();

document.addEventListener("pointerout", hideCursor);
document.addEventListener("pointermove", ({ target, clientX }) => {
  hideCursor();
  const canvas = target instanceof Element ? target.closest(".canvas") : null;
  if (canvas) showCursor(canvas, clientX);
});

export {};
