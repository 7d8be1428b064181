// The run's data, as `html.rs` writes it, and what follows from it without any filter. An event is an index
// into the columns of `events`.

export const run = JSON.parse(document.getElementById("data").textContent);
export const events = run.events;
export const eventCount = events.at.length;

// The kinds of event that each filter button stands for.
export const CATEGORIES = {
  faults: ["fault", "healed", "all_healed"],
  processes: ["up", "down", "process", "note"],
  leadership: ["leader", "follower", "resigned", "vote"],
  isr: ["isr", "controller"],
  log: ["recovered", "truncated", "removed", "cleanup", "append", "fsync", "high_watermark", "served"],
  clients: ["call", "outcome"],
  messages: ["request", "response"],
};

const categoryOfKind = run.kinds.map(
  (kind) => Object.keys(CATEGORIES).find((name) => CATEGORIES[name].includes(kind)) ?? "bad",
);
const laneByName = new Map(run.lanes.map((name, lane) => [name, lane]));
const laneOfList = run.lists.map((list) => laneByName.get(list[0]) ?? -1);

export const kindOf = (event) => run.kinds[events.kind[event]];
export const categoryOf = (event) => categoryOfKind[events.kind[event]];
export const actorOf = (event) => run.strings[events.actor[event]];
export const textOf = (event) => run.strings[events.text[event]];
export const subjectsOf = (event) => run.lists[events.subjects[event]];
export const peersOf = (event) => run.lists[events.peers[event]];
export const isMessage = (event) => categoryOf(event) === "messages";
// The lane of a message's receiver or of a fault's target, or -1.
export const targetOf = (event) =>
  isMessage(event) || kindOf(event) === "fault" ? laneOfList[events.peers[event]] : -1;
export const isBroker = (name) => /^b\d+$/.test(name);

// The text of an event, with the receiver if it is a message.
export const lineOf = (event) => (isMessage(event) ? `→ ${peersOf(event)[0]} ` : "") + textOf(event);

export const brokerLanes = run.lanes.map((_, lane) => lane).filter((lane) => isBroker(run.lanes[lane]));
// The name of the CSS variable with a lane's colour.
export const colorOfLane = (lane) => (isBroker(run.lanes[lane]) ? `broker-${lane % 6}` : "ink");

// Spans from one event to a later one. A span that never ends has `to` equal to `eventCount`.
export const faultSpans = [];
export const downSpans = [];
// The response or outcome of each request or call, or -1.
export const responseOf = new Int32Array(eventCount).fill(-1);

// The lane in which each event is drawn. A fault and its end are in the lane of its target, and a violation
// is in the lane of the event before it.
export const laneOf = Int32Array.from(events.lane);

const subjectSet = new Set();
const partitionSet = new Set();
const activeFaults = new Map();
const downLanes = new Map();

for (let event = 0; event < eventCount; event++) {
  const kind = kindOf(event);
  const lane = events.lane[event];
  if (events.request[event] >= 0) responseOf[events.request[event]] = event;
  if (kind === "fault") {
    const span = { lane: targetOf(event), from: event, to: eventCount };
    faultSpans.push(span);
    if (span.lane >= 0) laneOf[event] = span.lane;
    activeFaults.set(subjectsOf(event)[0], span);
  } else if (kind === "healed" || kind === "all_healed") {
    for (const name of kind === "healed" ? subjectsOf(event) : [...activeFaults.keys()]) {
      const span = activeFaults.get(name);
      if (span) span.to = event;
      if (span && kind === "healed") laneOf[event] = laneOf[span.from];
      activeFaults.delete(name);
    }
  } else if (kind === "violation" && event > 0) {
    laneOf[event] = laneOf[event - 1];
  } else if (kind === "down" && isBroker(run.lanes[lane]) && !downLanes.has(lane)) {
    downLanes.set(lane, { lane, from: event, to: eventCount });
    downSpans.push(downLanes.get(lane));
  } else if (kind === "up" && downLanes.has(lane)) {
    downLanes.get(lane).to = event;
    downLanes.delete(lane);
  } else if (!isMessage(event)) {
    for (const subject of subjectsOf(event)) {
      subjectSet.add(subject);
      if (categoryOf(event) !== "clients") partitionSet.add(subject);
    }
  }
}

// Internal topics come last.
const collator = new Intl.Collator("en", { numeric: true });
const byName = (a, b) => a.startsWith("__") - b.startsWith("__") || collator.compare(a, b);
export const subjects = [...subjectSet].sort(byName);
export const partitions = [...partitionSet].sort(byName);

export const formatCount = (count) => count.toLocaleString("en-US");
export const formatTime = (nanos) => (Math.floor(nanos / 1000) / 1e6).toFixed(6);

export function formatDuration(nanos) {
  const units = [
    ["d", 864e11],
    ["h", 36e11],
    ["min", 6e10],
    ["s", 1e9],
    ["ms", 1e6],
    ["µs", 1e3],
  ];
  const [unit, size] = units.find(([, least]) => nanos >= least) ?? ["ns", 1];
  return `${Number((nanos / size).toPrecision(3))} ${unit}`;
}

// The first index below `length` for which `isBefore` is false. It must be true only for a prefix.
export function partitionPoint(length, isBefore) {
  let low = 0;
  for (let high = length; low < high;) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
