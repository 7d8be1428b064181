// Fills in the page and connects its controls.

import {
  run,
  events,
  eventCount,
  CATEGORIES,
  actorOf,
  lineOf,
  subjectsOf,
  subjects,
  partitions,
} from "./run.js";
import { formatCount, formatTime } from "./run.js";
import { view, GUTTER, applyFilter, layOut, fit, zoom, pan, reveal, focusOn, isVisible } from "./view.js";
import { toPosition, rowOf } from "./view.js";
import { tracks, track, drawTracks } from "./tracks.js";
import { arrangeLanes, drawAxis, drawLanes, eventNear } from "./chart.js";
import { element, drawList, drawDetails, scrollToEvent } from "./list.js";

const byId = (id) => document.getElementById(id);
const on = (id, type, listener) => byId(id).addEventListener(type, listener);
const buttonsOf = (id) => byId(id).querySelectorAll("button");

let isFrameRequested = false;

// Draws the chart before the next frame, however often it is called until then.
function redrawChart() {
  if (isFrameRequested) return;
  isFrameRequested = true;
  requestAnimationFrame(() => {
    isFrameRequested = false;
    view.width = byId("lanes-scroll").clientWidth;
    drawAxis(byId("axis"));
    byId("hint").textContent = drawLanes(byId("lanes"));
    drawTracks(byId("tracks"));
  });
}

function select(event) {
  view.selected = event;
  if (event >= 0) {
    reveal(event);
    scrollToEvent(byId("list"), event);
  }
  drawList(byId("list"));
  drawDetails(byId("details"), showInRun);
  redrawChart();
}

// Applies a change of the filter, and keeps the selection if it still passes.
function refilter() {
  applyFilter();
  arrangeLanes();
  // The height of the lanes decides the height of the list, which must be known before it scrolls.
  drawLanes(byId("lanes"));
  drawTracks(byId("tracks"));
  const press = (id, isPressed) =>
    buttonsOf(id).forEach((button) => button.setAttribute("aria-pressed", isPressed(button.dataset)));
  press("scopes", ({ scope }) => scope === view.scope);
  press("spacings", ({ spacing }) => spacing === view.spacing);
  press("categories", ({ category }) => view.categories.has(category));
  const omitted =
    run.about.omitted > 0 ? ` ${formatCount(run.about.omitted)} more did not fit in the report.` : "";
  byId("count").textContent =
    `${formatCount(view.shown.length)} of ${formatCount(eventCount)} events.${omitted}`;
  const elsewhere = view.matches - view.shown.length;
  byId("widen").hidden = view.words.length === 0 || elsewhere === 0;
  byId("widen").textContent = `${formatCount(elsewhere)} more matches in the whole run`;
  select(view.shown[Math.min(rowOf(view.selected), view.shown.length - 1)] ?? -1);
}

function clearFilter() {
  Object.assign(view, { categories: new Set(Object.keys(CATEGORIES)), subject: null, lane: -1, words: [] });
  byId("subject").selectedIndex = byId("lane").selectedIndex = 0;
  byId("search").value = "";
}

// Shows an event among all its neighbours.
function showInRun(event) {
  if (view.scope === "causes" || view.shown[rowOf(event)] !== event) {
    clearFilter();
    view.scope = view.violation && event <= view.violation.index ? "before" : "all";
    view.selected = event;
    refilter();
    focusOn(event);
  }
  select(event);
}

function setTracked(partition) {
  if (partition === undefined || partition === tracks.partition) return;
  track(partition);
  byId("tracked").selectedIndex = partitions.indexOf(partition);
}

// Opens a violation with the events that led to it.
function openViolation(violation) {
  Object.assign(view, {
    violation,
    causes: new Map(violation.causes),
    scope: "causes",
    selected: violation.index,
  });
  clearFilter();
  const { invariant, checker } = violation;
  byId("badge").textContent = invariant === checker ? checker : `${invariant} ${checker}`;
  byId("sentence").textContent = violation.sentence;
  byId("what").textContent = violation.what;
  const counts = [view.causes.size, violation.index + 1, eventCount];
  buttonsOf("scopes").forEach(
    (button, at) => (button.lastElementChild.textContent = formatCount(counts[at])),
  );
  const latest = [...view.causes.keys()].reverse().flatMap(subjectsOf);
  setTracked([...violation.subjects, ...latest].find((name) => partitions.includes(name)) ?? partitions[0]);
  refilter();
}

function openWithoutViolation() {
  const { finished } = run.about;
  byId("badge").textContent = finished ? "passed" : "incomplete";
  byId("sentence").textContent = finished
    ? "No invariant was violated."
    : "The trace ends before its run did.";
  byId("what").textContent =
    `${formatCount(eventCount)} events in ${formatTime(events.at.at(-1) ?? 0)} simulated s`;
  byId("scopes").hidden = true;
  view.spacing = "time";
  setTracked(partitions[0]);
  refilter();
}

function fillSelect(id, labels, onChoice) {
  for (const label of labels) byId(id).append(element("option", "", label));
  on(id, "change", () => onChoice(byId(id).selectedIndex));
}

function fillHeader() {
  const { name, seed, scenario, replay } = run.about;
  document.title = `${run.violations[0]?.invariant ?? "No violation"}: ${name} seed ${seed}`;
  byId("header").classList.toggle("violated", run.violations.length > 0);
  byId("run").textContent = `${name}, seed ${seed}`;
  byId("scenario").textContent = scenario;
  byId("replay").textContent = byId("copy").title = replay ?? "";
  byId("copy").hidden = replay === null;
  on("copy", "click", async () => {
    try {
      await navigator.clipboard.writeText(replay);
      byId("copy").textContent = "Copied";
    } catch {
      // The browser denies access to the clipboard, so show the command.
      byId("scenario-dialog").showModal();
    }
  });
  for (const dialog of ["scenario", "help"]) {
    on(`show-${dialog}`, "click", () => byId(`${dialog}-dialog`).showModal());
    on(`${dialog}-dialog`, "click", ({ clientX, clientY, currentTarget }) => {
      const { left, right, top, bottom } = currentTarget.getBoundingClientRect();
      if (clientX < left || clientX > right || clientY < top || clientY > bottom) currentTarget.close();
    });
  }
  const labels = run.violations.map(
    ({ checker, index }, at) => `Violation ${at + 1}: ${checker} at ${formatTime(events.at[index])} s`,
  );
  fillSelect("violation", labels, (at) => openViolation(run.violations[at]));
  byId("violation").hidden = labels.length < 2;
}

function connectFilter() {
  const change = (changes) => {
    Object.assign(view, changes);
    refilter();
  };
  buttonsOf("scopes").forEach((button) =>
    button.addEventListener("click", () => change({ ...button.dataset })),
  );
  on("widen", "click", () => change({ scope: "all" }));
  for (const category of Object.keys(CATEGORIES)) {
    const button = element("button", "", category === "isr" ? "ISR" : category);
    button.dataset.category = category;
    button.style.setProperty("--color", `var(--${category})`);
    button.addEventListener("click", () => {
      if (!view.categories.delete(category)) view.categories.add(category);
      refilter();
    });
    byId("categories").append(button);
  }
  fillSelect("subject", ["All partitions", ...subjects], (at) => {
    setTracked(partitions.find((name) => name === subjects[at - 1]));
    change({ subject: subjects[at - 1] ?? null });
  });
  fillSelect("lane", ["All lanes", ...run.lanes], (at) => change({ lane: at - 1 }));
  fillSelect("tracked", partitions, (at) => {
    setTracked(partitions[at]);
    select(view.selected);
  });
  byId("tracked-label").hidden = partitions.length === 0;
  on("search", "input", () =>
    change({ words: byId("search").value.toLowerCase().split(/\s+/).filter(Boolean) }),
  );
}

function zoomBy(factor) {
  const middle = (view.window[0] + view.window[1]) / 2;
  zoom(factor, view.selected >= 0 && isVisible(view.selected) ? view.position[view.selected] : middle);
}

function connectZoom() {
  const actions = {
    "zoom-in": () => zoomBy(2),
    "zoom-out": () => zoomBy(0.5),
    "zoom-fit": fit,
    "zoom-selected": () => focusOn(view.selected),
  };
  for (const [id, action] of Object.entries(actions)) {
    on(id, "click", () => {
      action();
      redrawChart();
    });
  }
  for (const button of buttonsOf("spacings")) {
    button.addEventListener("click", () => {
      view.spacing = button.dataset.spacing;
      buttonsOf("spacings").forEach((other) => other.setAttribute("aria-pressed", other === button));
      layOut();
      redrawChart();
    });
  }
}

function showTooltip(event, pointer) {
  const tooltip = byId("tooltip");
  tooltip.hidden = event < 0;
  if (event < 0) return;
  tooltip.textContent = `${formatTime(events.at[event])} ${actorOf(event)} ${lineOf(event).slice(0, 400)}`;
  tooltip.style.left = "0";
  tooltip.style.left = `${Math.max(0, Math.min(pointer.clientX + 12, view.width - tooltip.offsetWidth - 8))}px`;
  tooltip.style.top = `${pointer.clientY - byId("chart").getBoundingClientRect().top + 18}px`;
}

function connectPointer(id) {
  const near = (pointer) => (id === "lanes" ? eventNear(pointer.offsetX, pointer.offsetY) : -1);
  let drag = null;
  on(id, "pointerdown", (pointer) => {
    drag = { start: pointer.clientX, last: pointer.clientX };
    byId(id).setPointerCapture(pointer.pointerId);
  });
  on(id, "pointermove", (pointer) => {
    if (drag) {
      pan(drag.last - pointer.clientX);
      drag.last = pointer.clientX;
    }
    view.pointer = pointer.offsetX >= GUTTER ? pointer.offsetX : null;
    showTooltip(drag ? -1 : near(pointer), pointer);
    redrawChart();
  });
  on(id, "pointerup", (pointer) => {
    const isClick = drag !== null && Math.abs(pointer.clientX - drag.start) < 4;
    drag = null;
    if (isClick && near(pointer) >= 0) select(near(pointer));
  });
  on(id, "pointerleave", (pointer) => {
    [drag, view.pointer] = [null, null];
    showTooltip(-1, pointer);
    redrawChart();
  });
  const onWheel = (wheel) => {
    // Over the labels, the wheel scrolls the lanes.
    if (wheel.offsetX < GUTTER) return;
    wheel.preventDefault();
    const unit = wheel.deltaMode === WheelEvent.DOM_DELTA_PIXEL ? 1 : 30;
    if (Math.abs(wheel.deltaX) > Math.abs(wheel.deltaY)) pan(wheel.deltaX * unit);
    else zoom(Math.exp((-wheel.deltaY * unit) / 250), toPosition(wheel.offsetX));
    showTooltip(-1, wheel);
    redrawChart();
  };
  byId(id).addEventListener("wheel", onWheel, { passive: false });
}

function connectKeys() {
  const step = (rows) =>
    select(view.shown[Math.max(0, Math.min(view.shown.length - 1, rowOf(view.selected) + rows))] ?? -1);
  const actions = new Map([
    ["ArrowDown", () => step(1)],
    ["ArrowUp", () => step(-1)],
    ["Enter", () => step(1)],
    ["+", () => zoomBy(2)],
    ["=", () => zoomBy(2)],
    ["-", () => zoomBy(0.5)],
    ["0", fit],
    ["v", () => view.violation && openViolation(view.violation)],
    ["/", () => byId("search").focus()],
  ]);
  document.addEventListener("keydown", (press) => {
    const { key, target } = press;
    const isForControl =
      target.closest("select, dialog") ||
      (target.id === "search" && key.length === 1) ||
      (target.tagName === "BUTTON" && key === "Enter");
    if (isForControl || press.ctrlKey || press.metaKey || press.altKey || !actions.has(key)) return;
    press.preventDefault();
    actions.get(key)();
    redrawChart();
  });
}

fillHeader();
connectFilter();
connectZoom();
connectKeys();
["axis", "lanes", "tracks"].forEach(connectPointer);
on("list", "scroll", () => drawList(byId("list")));
on("list", "click", ({ target }) => {
  const row = target.closest(".row");
  // A drag that selects text must not replace the rows.
  if (row && getSelection().isCollapsed) select(Number(row.dataset.event));
});
new ResizeObserver(() => drawList(byId("list"))).observe(byId("list"));
addEventListener("resize", () => {
  arrangeLanes();
  redrawChart();
});
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", redrawChart);
view.width = byId("lanes-scroll").clientWidth;
drawAxis(byId("axis"));
if (run.violations.length > 0) openViolation(run.violations[0]);
else openWithoutViolation();
