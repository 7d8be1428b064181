// The list of shown events, which has elements only for its visible rows, and the selected event's details.

import { events, kindOf, categoryOf, actorOf, lineOf, isMessage, responseOf, colorOfLane } from "./run.js";
import { formatTime, formatDuration } from "./run.js";
import { view, rowOf } from "./view.js";
import { tracks, stateAt } from "./tracks.js";

const LIST_ROW_HEIGHT = 22;

// Creates an element. Strings among the children become text nodes, never markup.
export function element(tag, className, ...children) {
  const node = document.createElement(tag);
  node.className = className;
  node.append(...children);
  return node;
}

// Splits a text so that the search words are marked.
function highlighted(text) {
  if (view.words.length === 0) return [text];
  const pattern = view.words.map((word) => word.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|");
  return text
    .split(new RegExp(`(${pattern})`, "i"))
    .map((part, at) => (at % 2 ? element("mark", "", part) : part));
}

// Shortens a message about several partitions to the part about the tracked one, except during a search.
function narrowed(event) {
  const line = lineOf(event);
  if (!isMessage(event) || view.words.length > 0) return line;
  const start = line.indexOf(": ") + 2;
  const parts = line.slice(start).split("; ");
  const part = parts.find((each) => each.split(/[ ,]/, 1)[0] === tracks.partition);
  return part && parts.length > 2 ? `${line.slice(0, start)}${part}; …` : line;
}

export function drawList(list) {
  const rows = list.firstElementChild;
  rows.style.height = `${view.shown.length * LIST_ROW_HEIGHT}px`;
  const first = Math.max(0, Math.floor(list.scrollTop / LIST_ROW_HEIGHT) - 4);
  const visible = view.shown.subarray(first, first + Math.ceil(list.clientHeight / LIST_ROW_HEIGHT) + 9);
  rows.replaceChildren(...Array.from(visible, (event, offset) => rowElement(event, first + offset)));
}

function rowElement(event, index) {
  const actor = element("span", "actor", actorOf(event));
  actor.style.color = `var(--${colorOfLane(events.lane[event])})`;
  const row = element(
    "div",
    `row ${categoryOf(event)}`,
    element("span", "time", formatTime(events.at[event])),
    actor,
    element("span", "dot"),
    element("span", "text", ...highlighted(narrowed(event))),
  );
  row.classList.toggle("error", events.error[event] === 1);
  row.classList.toggle("violation", kindOf(event) === "violation");
  row.classList.toggle("cause", view.scope !== "causes" && view.causes.has(event));
  row.style.top = `${index * LIST_ROW_HEIGHT}px`;
  row.style.setProperty("--color", `var(--${categoryOf(event)})`);
  row.setAttribute("role", "option");
  row.setAttribute("aria-selected", event === view.selected);
  row.dataset.event = event;
  return row;
}

// Scrolls the list to an event, unless its row is visible.
export function scrollToEvent(list, event) {
  list.firstElementChild.style.height = `${view.shown.length * LIST_ROW_HEIGHT}px`;
  const top = rowOf(event) * LIST_ROW_HEIGHT;
  const overshoot = Math.max(
    list.scrollTop - top,
    top + LIST_ROW_HEIGHT - list.scrollTop - list.clientHeight,
  );
  if (overshoot > 2 * LIST_ROW_HEIGHT) list.scrollTop = top - list.clientHeight * 0.6;
  else if (overshoot > 0) list.scrollTop += top < list.scrollTop ? -overshoot : overshoot;
}

// Describes the selected event. Its buttons call `showInRun` with the event to go to.
export function drawDetails(details, showInRun) {
  const event = view.selected;
  details.replaceChildren();
  if (event < 0) return;
  const add = (className, text) => details.append(element("p", className, text));
  const addLink = (label, target) => {
    const button = element("button", "", label);
    button.addEventListener("click", () => showInRun(target));
    details.append(button);
  };
  const ahead = view.violation ? events.at[view.violation.index] - events.at[event] : 0;
  const distance = `, ${formatDuration(Math.abs(ahead))} ${ahead > 0 ? "before" : "after"} the violation`;
  const title = kindOf(event) === "violation" ? "Violation" : actorOf(event);
  add("title", `${title} at ${formatTime(events.at[event])} s${ahead === 0 ? "" : distance}`);
  if (event !== view.violation?.index) {
    add("full", lineOf(event));
    if (view.causes.has(event)) add("note", view.causes.get(event));
  }
  if (isMessage(event)) {
    const transit = events.transit[event];
    add("note", transit < 0 ? "It was never received." : `It was received after ${formatDuration(transit)}.`);
  }
  if (view.scope === "causes") addLink("Show the events around it", event);
  if (events.request[event] >= 0) addLink(isMessage(event) ? "Request" : "Call", events.request[event]);
  if (responseOf[event] >= 0) addLink(isMessage(event) ? "Response" : "Outcome", responseOf[event]);
  const state = stateAt(event).flatMap(([label, text]) => [
    element("dt", "", label),
    element("dd", "", text),
  ]);
  if (state.length > 0)
    details.append(
      element("dl", "state", element("dt", "", "Partition"), element("dd", "", tracks.partition), ...state),
    );
}
