// What the page shows: the filter, the events that pass it, their horizontal positions, and the zoom.

import {
  run,
  events,
  eventCount,
  laneOf,
  CATEGORIES,
  categoryOf,
  isMessage,
  targetOf,
  partitionPoint,
} from "./run.js";

// Width of the labels on the left of the chart, and of the margin on its right, in pixels.
export const GUTTER = 150;
const MARGIN = 44;
// A pause of at least this many nanoseconds gets more room when events are spaced by order.
export const LONG_PAUSE = 5e8;

export const view = {
  violation: null,
  // The reason for each event that led to the violation.
  causes: new Map(),
  scope: "all",
  categories: new Set(Object.keys(CATEGORIES)),
  subject: null,
  lane: -1,
  // The lowercase words that an event must contain.
  words: [],
  spacing: "order",
  // The events that pass the filter, and the number of events that would pass it in the whole run.
  shown: new Int32Array(0),
  matches: 0,
  // The first event after the scope.
  end: eventCount,
  // The position of every event, also of hidden ones, and of the arrival of each shown message.
  position: new Float64Array(eventCount),
  arrival: new Float64Array(eventCount),
  // The positions of the whole chart and of its visible part.
  extent: [0, 1],
  window: [0, 1],
  width: 1000,
  selected: -1,
  // The pointer's distance from the left edge in pixels, if it is over the chart.
  pointer: null,
};

let lowercaseStrings = null;

// Whether an event contains every word, in its text, its actor or its receiver.
function searcher() {
  if (view.words.length === 0) return () => true;
  lowercaseStrings ??= run.strings.map((text) => text.toLowerCase());
  const tests = view.words.map((word) => {
    const inString = lowercaseStrings.map((text) => text.includes(word));
    const inLane = run.lanes.map((name) => name.toLowerCase().includes(word));
    return (event) =>
      inString[events.text[event]] || inString[events.actor[event]] || inLane[targetOf(event)];
  });
  return (event) => tests.every((test) => test(event));
}

export function applyFilter() {
  const { violation, scope, subject, lane } = view;
  const isFound = searcher();
  // Faults and events without a subject, such as a crash, concern every partition.
  const hasSubject = run.lists.map((list) => subject === null || list.includes(subject));
  const concernsAll = (event) => categoryOf(event) === "faults" || categoryOf(event) === "processes";
  const passes = (event) =>
    categoryOf(event) === "bad"
      ? isFound(event)
      : view.categories.has(categoryOf(event)) &&
        (hasSubject[events.subjects[event]] || concernsAll(event)) &&
        (lane < 0 || laneOf[event] === lane || targetOf(event) === lane) &&
        isFound(event);
  view.end = scope === "all" ? eventCount : violation.index + 1;
  const shown = new Int32Array(eventCount);
  let count = 0;
  view.matches = 0;
  for (let event = 0; event < eventCount; event++) {
    if (!passes(event)) continue;
    view.matches++;
    if (event < view.end && (scope !== "causes" || view.causes.has(event))) shown[count++] = event;
  }
  view.shown = shown.subarray(0, count);
  layOut();
}

export function layOut() {
  const { shown, position, arrival } = view;
  if (view.spacing === "order") {
    spaceByOrder();
  } else {
    position.set(events.at);
    for (const event of shown) arrival[event] = events.at[event] + events.transit[event];
  }
  const [first, last] = shown.length > 0 ? [position[shown[0]], position[shown.at(-1)]] : [0, 0];
  const pad = Math.max((last - first) * 0.01, view.spacing === "order" ? 1 : 1000);
  view.extent = [first - pad, last + pad];
  fit();
}

// Gives each shown event and each arrival one step, and spreads the hidden events between them.
function spaceByOrder() {
  const { shown, position, arrival } = view;
  const isReceived = (event) => isMessage(event) && events.transit[event] >= 0;
  const arrivesAfter = (event) => Math.min(event + events.passed[event], eventCount - 1);
  const hasArrival = new Uint8Array(eventCount);
  for (const event of shown) if (isReceived(event)) hasArrival[arrivesAfter(event)] = 1;
  const arrivalAfter = new Float64Array(eventCount);
  let [at, placed, next] = [0, -1, 0];
  const advance = (event, step) => {
    for (let other = placed + 1; other <= event; other++) {
      position[other] = at + (step * (other - placed)) / (event - placed);
    }
    at += step;
    placed = event;
  };
  for (let event = 0; event < eventCount; event++) {
    if (shown[next] === event) {
      const isLate = next > 0 && events.at[event] - events.at[shown[next - 1]] >= LONG_PAUSE;
      advance(event, isLate ? 4 : 1);
      next++;
    }
    if (hasArrival[event]) {
      advance(event, 0.6);
      arrivalAfter[event] = at;
    }
  }
  advance(eventCount - 1, 1);
  for (const event of shown) if (isReceived(event)) arrival[event] = arrivalAfter[arrivesAfter(event)];
}

const plotWidth = () => view.width - GUTTER - MARGIN;
const windowSize = () => view.window[1] - view.window[0];

export const toPixel = (position) => GUTTER + ((position - view.window[0]) / windowSize()) * plotWidth();
export const toPosition = (pixel) => view.window[0] + ((pixel - GUTTER) / plotWidth()) * windowSize();

// The pixel of an event, kept near the chart. An event after the scope is at the scope's end.
export function pixelOf(event) {
  const pixel = toPixel(view.position[Math.min(event, view.end - 1)]);
  return Math.max(-1000, Math.min(view.width + 1000, pixel));
}

// The last event at or before a pixel, shown or not; -1 if there is none.
export function eventAt(pixel) {
  const position = toPosition(pixel);
  return partitionPoint(view.end, (event) => view.position[event] <= position) - 1;
}

// The part of `view.shown` between two pixels.
export function shownBetween(left, right) {
  const { shown, position } = view;
  const before = (limit) => partitionPoint(shown.length, (row) => position[shown[row]] < limit);
  return shown.subarray(before(toPosition(left)), before(toPosition(right)));
}

// The row of an event in the list, or of the next shown event.
export const rowOf = (event) => partitionPoint(view.shown.length, (row) => view.shown[row] < event);

export function fit() {
  view.window = [...view.extent];
}

function setWindow(start, size) {
  const [first, last] = view.extent;
  const from = Math.max(first, Math.min(start, last - size));
  view.window = [from, from + size];
}

const limitSize = (size) =>
  Math.min(Math.max(size, view.spacing === "order" ? 8 : 2000), view.extent[1] - view.extent[0]);

// Zooms in by `factor`, and keeps `anchor` at its pixel.
export function zoom(factor, anchor) {
  const size = limitSize(windowSize() / factor);
  setWindow(anchor - ((anchor - view.window[0]) / windowSize()) * size, size);
}

export function pan(pixels) {
  setWindow(view.window[0] + (pixels / plotWidth()) * windowSize(), windowSize());
}

export const isVisible = (event) =>
  view.position[event] >= view.window[0] && view.position[event] <= view.window[1];

export function reveal(event) {
  if (!isVisible(event)) setWindow(view.position[event] - windowSize() / 2, windowSize());
}

// Zooms to the events around one event, with more room for those before it.
export function focusOn(event) {
  if (view.shown.length === 0) return;
  const at = (row) => view.position[view.shown[Math.max(0, Math.min(view.shown.length - 1, row))]];
  const [from, to] = [at(rowOf(event) - 32), at(rowOf(event) + 10)];
  const size = limitSize((to - from) * 1.06);
  setWindow(from - size * 0.03, size);
}

const palette = new Map();
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => palette.clear());

// The value of a CSS variable.
export function css(name) {
  if (!palette.has(name)) palette.set(name, getComputedStyle(document.body).getPropertyValue(`--${name}`));
  return palette.get(name);
}

// Sizes and clears a canvas, and returns its context in CSS pixels.
export function prepare(canvas, height) {
  const [width, scale] = [view.width, devicePixelRatio];
  [canvas.width, canvas.height] = [Math.round(width * scale), Math.round(height * scale)];
  [canvas.style.width, canvas.style.height] = [`${width}px`, `${height}px`];
  const pen = canvas.getContext("2d");
  pen.scale(scale, scale);
  pen.textBaseline = "middle";
  pen.font = `11px ${css("sans")}`;
  return pen;
}

// Draws with `paint` only to the right of the labels.
export function inPlot(pen, height, paint) {
  pen.save();
  pen.beginPath();
  pen.rect(GUTTER, 0, view.width - GUTTER, height);
  pen.clip();
  paint();
  pen.restore();
}

export function fillBox(pen, color, alpha, x, y, width, height) {
  [pen.fillStyle, pen.globalAlpha] = [css(color), alpha];
  pen.fillRect(x, y, width, height);
  pen.globalAlpha = 1;
}

export function write(pen, color, text, x, y, align = "left") {
  [pen.fillStyle, pen.textAlign] = [css(color), align];
  pen.fillText(text, x, y);
}

// Draws the vertical lines of the violation, the selected event and the pointer.
export function drawCursors(pen, height) {
  if (view.pointer !== null) fillBox(pen, "muted", 0.5, view.pointer, 0, 1, height);
  if (view.selected >= 0 && view.selected < view.end) {
    fillBox(pen, "accent", 0.7, pixelOf(view.selected) - 0.5, 0, 1, height);
  }
  if (view.violation) fillBox(pen, "bad", 1, pixelOf(view.violation.index) - 1, 0, 2, height);
}
