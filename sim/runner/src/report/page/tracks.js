// The tracks of one partition: its leader, epoch and ISR, and each replica's log end and high watermark.

import { run, events, eventCount, kindOf, peersOf, colorOfLane, partitionPoint } from "./run.js";
import { view, GUTTER, pixelOf, eventAt, shownBetween, css, prepare, inPlot } from "./view.js";
import { fillBox, write, drawCursors } from "./view.js";

const ROW_HEIGHT = 20;
const GRAPH_HEIGHT = 72;
// With at most this many events in view, the graphs space their offsets evenly.
const RANKED_EVENTS_MAX = 400;
// Only the offsets of the latest events get a step of their own, so that each step is high enough to see.
const STEPS_MAX = 7;

// A value that changes at events. It is null while it is unknown.
class Series {
  events = [];
  values = [];

  set(event, value) {
    if (value === (this.values.at(-1) ?? null)) return;
    this.events.push(event);
    this.values.push(value);
  }

  // The index of the last change at or before an event, or -1.
  indexAt(event) {
    return partitionPoint(this.events.length, (index) => this.events[index] <= event) - 1;
  }

  at(event) {
    return this.values[this.indexAt(event)] ?? null;
  }

  // Calls `visit` with the left pixel, right pixel and value of each visible period.
  eachVisible(visit) {
    const last = this.indexAt(eventAt(view.width));
    for (let index = Math.max(0, this.indexAt(eventAt(GUTTER))); index <= last; index++) {
      visit(pixelOf(this.events[index]), pixelOf(this.events[index + 1] ?? eventCount), this.values[index]);
    }
  }
}

export const tracks = { partition: null, replicas: new Map() };

// Computes the tracks of a partition from all events.
export function track(partition) {
  const [leader, epoch, isr, replicas] = [new Series(), new Series(), new Series(), new Map()];
  const concerns = run.lists.map((list) => list.length === 1 && list[0] === partition);
  const replica = (lane) => {
    if (!replicas.has(lane))
      replicas.set(lane, { leads: new Series(), end: new Series(), watermark: new Series() });
    return replicas.get(lane);
  };
  // A former leader can still act as one, so several brokers can lead at once.
  const leaders = new Set();
  const lead = (event, lane, leads) => {
    leaders.delete(lane);
    if (leads) leaders.add(lane);
    replica(lane).leads.set(event, leads || null);
    leader.set(event, [...leaders].map((each) => run.lanes[each]).join(" and ") || null);
  };
  let [latestEpoch, latestIsrEpoch] = [-1, -1];
  for (let event = 0; event < eventCount; event++) {
    const [kind, lane, value] = [kindOf(event), events.lane[event], events.value[event]];
    if (kind === "down" ? !replicas.has(lane) : !concerns[events.subjects[event]]) continue;
    if (kind === "down" || kind === "removed") {
      lead(event, lane, false);
      replica(lane).end.set(event, null);
      replica(lane).watermark.set(event, null);
      // A topic that is created again under the same name starts with epoch 0.
      if (kind === "removed" && leaders.size === 0) [latestEpoch, latestIsrEpoch] = [-1, -1];
    } else if (kind === "leader" || kind === "follower" || kind === "resigned") {
      lead(event, lane, kind === "leader");
      if (value > latestEpoch) epoch.set(event, String((latestEpoch = value)));
    } else if ((kind === "isr" || kind === "controller") && value >= latestIsrEpoch) {
      latestIsrEpoch = value;
      isr.set(event, peersOf(event).join(" ") || "empty");
    } else if (kind === "append" || kind === "truncated" || kind === "recovered") {
      replica(lane).end.set(event, value);
    } else if (kind === "high_watermark") {
      replica(lane).watermark.set(event, value);
    }
  }
  Object.assign(tracks, {
    partition,
    leader,
    epoch,
    isr,
    replicas: new Map([...replicas].sort(([a], [b]) => a - b)),
  });
}

// The tracked state after an event, as pairs of a label and a text.
export function stateAt(event) {
  if (tracks.partition === null) return [];
  const ofReplicas = (name) =>
    [...tracks.replicas]
      .map(([lane, replica]) => `${run.lanes[lane]} ${replica[name].at(event) ?? "–"}`)
      .join(", ");
  return [
    ["Leader", tracks.leader.at(event) ?? "–"],
    ["Epoch", tracks.epoch.at(event) ?? "–"],
    ["ISR", tracks.isr.at(event) ?? "–"],
    ["Log end", ofReplicas("end")],
    ["High watermark", ofReplicas("watermark")],
  ];
}

export function drawTracks(canvas) {
  const height = tracks.partition === null ? 0 : 3 * ROW_HEIGHT + 2 * GRAPH_HEIGHT + 4;
  const pen = prepare(canvas, height);
  if (height === 0) return;
  const now = view.pointer === null ? Math.min(view.selected, view.end - 1) : eventAt(view.pointer);
  const colorOfLeader = (names) => (names.includes(" ") ? "bad" : colorOfLane(run.lanes.indexOf(names)));
  drawRow(pen, "Leader", tracks.leader, 2, now, colorOfLeader);
  drawRow(pen, "Epoch", tracks.epoch, 2 + ROW_HEIGHT, now, () => "leadership");
  drawRow(pen, "ISR", tracks.isr, 2 + 2 * ROW_HEIGHT, now, () => "isr");
  const scale = offsetScale();
  drawGraph(pen, "Log end", "end", 4 + 3 * ROW_HEIGHT, now, scale);
  drawGraph(pen, "High watermark", "watermark", 4 + 3 * ROW_HEIGHT + GRAPH_HEIGHT, now, scale);
  inPlot(pen, height, () => drawCursors(pen, height));
}

function drawRow(pen, label, series, top, now, colorOf) {
  const middle = top + ROW_HEIGHT / 2 + 1;
  write(pen, "muted", label, 16, middle);
  write(pen, "ink", series.at(now) ?? "–", GUTTER - 10, middle, "right");
  inPlot(pen, top + ROW_HEIGHT, () =>
    series.eachVisible((start, right, value) => {
      if (value === null) return;
      const left = Math.max(start, GUTTER);
      fillBox(pen, colorOf(value), 0.14, left, top + 2, right - left, ROW_HEIGHT - 3);
      fillBox(pen, colorOf(value), 1, start, top + 2, 1.5, ROW_HEIGHT - 3);
      const fits = right - left > 14 && pen.measureText(value).width + 7 < right - left;
      if (fits) write(pen, "ink", value, left + 5, middle);
    }),
  );
}

// Maps an offset to a height from 0 to 1, the same in both graphs.
function offsetScale() {
  const all = [...tracks.replicas.values()].flatMap(({ end, watermark }) => [end, watermark]);
  let [least, most] = [Infinity, -Infinity];
  for (const series of all) {
    series.eachVisible((left, right, value) => {
      if (value !== null) [least, most] = [Math.min(least, value), Math.max(most, value)];
    });
  }
  const visible = shownBetween(GUTTER, view.width);
  const steps = new Set([least, most]);
  if (view.spacing === "order" && visible.length <= RANKED_EVENTS_MAX) {
    for (let row = visible.length - 1; row >= 0 && steps.size < STEPS_MAX; row--) {
      for (const series of all) steps.add(Number(series.at(visible[row]) ?? least));
    }
  }
  const sorted = [...steps].sort((a, b) => a - b);
  return (offset) => {
    if (sorted.length < 2) return 0.5;
    const above = Math.max(
      1,
      partitionPoint(sorted.length - 1, (index) => sorted[index] < offset),
    );
    const within = (offset - sorted[above - 1]) / (sorted[above] - sorted[above - 1]);
    return (above - 1 + within) / (sorted.length - 1);
  };
}

function drawGraph(pen, label, name, top, now, scale) {
  fillBox(pen, "line", 1, 0, top, view.width, 1);
  write(pen, "muted", label, 16, top + 11);
  const replicas = [...tracks.replicas];
  const columns = replicas.length > 3 ? 2 : 1;
  replicas.forEach(([lane, replica], index) => {
    if (index < 6) {
      const [x, y] = [16 + (index % columns) * 66, top + 26 + Math.floor(index / columns) * 14];
      write(pen, colorOfLane(lane), run.lanes[lane], x, y);
      const value = String(replica[name].at(now) ?? "–");
      write(pen, "ink", value, columns === 1 ? GUTTER - 10 : x + 58, y, "right");
    }
    // Equal offsets are drawn side by side, so that no replica hides another.
    const shift = (index - (replicas.length - 1) / 2) * Math.min(2, 8 / replicas.length);
    const toY = (offset) => top + GRAPH_HEIGHT - 8 - scale(Number(offset)) * (GRAPH_HEIGHT - 16) + shift;
    inPlot(pen, top + GRAPH_HEIGHT, () => drawSteps(pen, replica[name], colorOfLane(lane), toY));
  });
}

function drawSteps(pen, series, color, toY) {
  let [isConnected, drawnTo, previous] = [false, -Infinity, -Infinity];
  const decreases = [];
  pen.beginPath();
  series.eachVisible((left, right, value) => {
    if (value === null) {
      isConnected = false;
      return;
    }
    // Skip steps within one pixel, except a decrease, which is what an engineer looks for.
    const isDecrease = Number(value) < previous;
    if (isDecrease) decreases.push([left, toY(value), previous - Number(value)]);
    previous = Number(value);
    if (isConnected && right - drawnTo < 1 && !isDecrease) return;
    const y = toY(value);
    if (isConnected) pen.lineTo(left, y);
    else pen.moveTo(left, y);
    pen.lineTo(right, y);
    [isConnected, drawnTo] = [true, right];
  });
  [pen.strokeStyle, pen.lineWidth] = [css(color), 1.5];
  pen.stroke();
  let labelledTo = -Infinity;
  for (const [x, y, records] of decreases) {
    fillBox(pen, "bad", 1, x - 3, y - 3, 6, 6);
    if (x - labelledTo > 60) write(pen, "bad", `−${records}`, x - 6, y + 3, "right");
    labelledTo = x;
  }
}
