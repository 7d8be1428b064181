// The time axis and the lanes: fault bands, events and message arrows.

import { run, events, kindOf, categoryOf, textOf, peersOf, isMessage, targetOf, colorOfLane } from "./run.js";
import {
  laneOf,
  brokerLanes,
  faultSpans,
  downSpans,
  formatTime,
  formatDuration,
  formatCount,
} from "./run.js";
import {
  view,
  GUTTER,
  LONG_PAUSE,
  toPixel,
  pixelOf,
  shownBetween,
  rowOf,
  css,
  prepare,
  inPlot,
} from "./view.js";
import { fillBox, write, drawCursors } from "./view.js";
import { tracks } from "./tracks.js";

const AXIS_HEIGHT = 24;
// With more events in view, the lanes show only their density, without arrows.
const DETAILED_EVENTS_MAX = 1500;
// A larger cluster gets lanes only for the brokers that have shown events.
const IDLE_BROKERS_MAX = 7;
// The kinds that happen for every batch. They get smaller marks, and their labels come last.
const FREQUENT = new Set(["append", "fsync", "high_watermark", "served", "cleanup", "call", "outcome"]);

// The vertical centre of each lane that has a row.
const laneY = new Map();
let laneHeight = 0;

// Gives a row to each lane that the shown events use.
export function arrangeLanes() {
  const used = new Set(brokerLanes.length <= IDLE_BROKERS_MAX ? brokerLanes : []);
  for (const event of view.shown) used.add(laneOf[event]).add(targetOf(event));
  used.delete(-1);
  laneHeight = Math.max(
    used.size > 6 ? 22 : 40,
    Math.min(56, Math.floor(Math.min(innerHeight * 0.33, innerHeight - 600) / Math.max(1, used.size))),
  );
  laneY.clear();
  [...used].sort((a, b) => a - b).forEach((lane, row) => laneY.set(lane, (row + 0.5) * laneHeight));
}

export function drawAxis(canvas) {
  const pen = prepare(canvas, AXIS_HEIGHT);
  fillBox(pen, "line", 1, 0, AXIS_HEIGHT - 1, view.width, 1);
  write(pen, "muted", "Simulated seconds", 16, 12);
  inPlot(pen, AXIS_HEIGHT, () => {
    const taken = [];
    if (view.violation) {
      const x = pixelOf(view.violation.index);
      const left = x > GUTTER + 60 ? x - 59 : x - 1;
      fillBox(pen, "bad", 1, left, 3, 60, AXIS_HEIGHT - 3);
      write(pen, "paper", "violation", left + 30, 13, "center");
      taken.push([left, left + 60]);
    }
    const tick = (x, label) => {
      if (!claim(taken, x, x + pen.measureText(label).width + 22)) return;
      fillBox(pen, "muted", 0.6, x, 8, 1, AXIS_HEIGHT - 8);
      write(pen, "muted", label, x + 4, 12);
    };
    if (view.spacing === "time") {
      const rough = (view.window[1] - view.window[0]) / (view.width / 130);
      const power = 10 ** Math.floor(Math.log10(rough));
      const step = power * [1, 2, 5, 10].find((times) => times * power >= rough);
      const decimals = Math.max(0, 9 - Math.floor(Math.log10(step)));
      for (let at = Math.max(0, Math.ceil(view.window[0] / step)) * step; at <= view.window[1]; at += step) {
        tick(toPixel(at), (at / 1e9).toFixed(decimals));
      }
      return;
    }
    eachPause((left, right, nanos) => {
      const label = `+${formatDuration(nanos)}`;
      const [middle, half] = [(left + right) / 2, pen.measureText(label).width / 2 + 4];
      if (claim(taken, middle - half, middle + half)) write(pen, "ink", label, middle, 12, "center");
    });
    for (let x = GUTTER; x < view.width; x += 12) {
      const [event] = shownBetween(x, x + 12);
      if (event !== undefined) tick(pixelOf(event), formatTime(events.at[event]));
    }
  });
}

// Visits the long pauses between visible events that are wide enough to see.
function eachPause(visit) {
  const visible = shownBetween(GUTTER, view.width);
  if (view.spacing !== "order" || visible.length > DETAILED_EVENTS_MAX) return;
  for (let row = 1; row < visible.length; row++) {
    const [before, after] = [visible[row - 1], visible[row]];
    const nanos = events.at[after] - events.at[before];
    if (nanos >= LONG_PAUSE && pixelOf(after) - pixelOf(before) > 20)
      visit(pixelOf(before), pixelOf(after), nanos);
  }
}

// Reserves a range of pixels, unless it overlaps one that is taken or leaves the chart.
function claim(taken, left, right) {
  if (left < GUTTER || right > view.width || taken.some(([from, to]) => left < to && from < right))
    return false;
  taken.push([left, right]);
  return true;
}

// Draws the lanes, and returns a hint on what is left out.
export function drawLanes(canvas) {
  const height = Math.max(1, laneY.size) * laneHeight;
  const pen = prepare(canvas, height);
  const visible = shownBetween(GUTTER - 8, view.width);
  const isDetailed = visible.length <= DETAILED_EVENTS_MAX;
  for (const [lane, y] of laneY) {
    if (Math.floor(y / laneHeight) % 2 === 1)
      fillBox(pen, "panel", 1, 0, y - laneHeight / 2, view.width, laneHeight);
    pen.font = `600 13px ${css("sans")}`;
    write(pen, colorOfLane(lane), run.lanes[lane].slice(0, 16), 16, y);
    pen.font = `11px ${css("sans")}`;
    if (view.violation?.actors.includes(run.lanes[lane]) && run.lanes[lane].length < 5) {
      write(pen, "bad", "in the violation", GUTTER - 10, y, "right");
    }
  }
  inPlot(pen, height, () => {
    // The ranges of pixels that labels take above and below each lane.
    const taken = new Map([...laneY.keys()].map((lane) => [lane, [[], []]]));
    drawFaults(pen, height, taken);
    drawLifelines(pen);
    drawCursors(pen, height);
    if (isDetailed) {
      drawArrows(pen, visible);
      for (const event of visible) if (!isMessage(event)) drawMark(pen, event);
      drawLabels(pen, visible, taken);
    } else {
      drawDensity(pen, visible);
    }
    drawSelection(pen);
  });
  return isDetailed ? "" : `${formatCount(visible.length)} events in view. Zoom in for arrows and labels.`;
}

const spansInView = (spans) =>
  spans.filter(({ from, to }) => from < view.end && pixelOf(to) >= GUTTER && pixelOf(from) <= view.width);

// "fault f: Peers { fault: CutInbound, for_ms: 9 } of b1" becomes "peers cut inbound".
function faultLabel(event) {
  const words = textOf(event)
    .slice(textOf(event).indexOf(": "))
    .match(/[A-Z][a-z]+/g) ?? ["fault"];
  return words.slice(0, 4).join(" ").toLowerCase();
}

function drawFaults(pen, height, taken) {
  for (const { lane, from, to } of spansInView(faultSpans)) {
    if (lane >= 0 && !laneY.has(lane)) continue;
    const [top, size] = lane < 0 ? [0, height] : [laneY.get(lane) - laneHeight / 2 + 1, laneHeight - 2];
    const [start, end] = [pixelOf(from), pixelOf(to)];
    fillBox(pen, "faults", 0.15, start, top, Math.max(2, end - start), size);
    fillBox(pen, "faults", 0.9, start - 1, top, 2, size);
    const [left, label] = [Math.max(start, GUTTER) + 4, faultLabel(from)];
    pen.font = `600 11px ${css("sans")}`;
    const right = left + pen.measureText(label).width + 3;
    const fits =
      right < Math.min(end + 40, view.scope === "all" ? Infinity : pixelOf(view.end)) &&
      claim(taken.get(lane)?.[0] ?? [], left, right);
    if (fits) write(pen, "faults", label, left, lane < 0 ? 8 : labelY(lane, 0));
  }
}

function drawLifelines(pen) {
  const down = spansInView(downSpans);
  for (const [lane, y] of laneY) {
    let x = GUTTER;
    for (const { from, to } of down.filter((span) => span.lane === lane)) {
      fillBox(pen, "muted", 0.45, x, y - 0.5, Math.max(0, pixelOf(from) - x), 1);
      x = Math.max(x, Math.min(pixelOf(to), view.width));
      for (let dot = Math.max(GUTTER, pixelOf(from)); dot < x; dot += 6)
        fillBox(pen, "muted", 0.8, dot, y - 0.5, 1, 1);
    }
    fillBox(pen, "muted", 0.45, x, y - 0.5, Math.max(0, pixelOf(view.end) - x), 1);
    tracks.replicas.get(lane)?.leads.eachVisible((left, right, leads) => {
      if (leads) fillBox(pen, colorOfLane(lane), 0.45, left, y - 2, right - left, 4);
    });
  }
}

// The start and end of a message's arrow. One that is not received within the scope ends halfway.
function arrowOf(event) {
  const [x, y] = [toPixel(view.position[event]), laneY.get(laneOf[event])];
  const toY = laneY.get(targetOf(event)) ?? y;
  const isLost = events.transit[event] < 0;
  if (isLost) return { x, y, toX: x + 12, toY: (y + toY) / 2, isLost };
  return { x, y, toX: toPixel(view.arrival[event]), toY, isLost };
}

function drawArrows(pen, visible) {
  // Include recent messages that were sent to the left of the view.
  const first = rowOf(visible[0] ?? view.end);
  for (const event of view.shown.subarray(Math.max(0, first - 200), first + visible.length)) {
    if (isMessage(event)) drawArrow(pen, event, events.error[event] ? "bad" : "messages", 1);
  }
}

function drawArrow(pen, event, color, width) {
  const { x, y, toX, toY, isLost } = arrowOf(event);
  if (toX < GUTTER) return;
  [pen.strokeStyle, pen.fillStyle, pen.lineWidth] = [css(color), css(color), width];
  // A very long dashed line is slow to draw.
  pen.setLineDash(kindOf(event) === "response" && toX - x < 5000 ? [4, 2] : []);
  pen.beginPath();
  pen.moveTo(x, y);
  // A message to the sender's own machine is an arc.
  if (y === toY) pen.quadraticCurveTo((x + toX) / 2, y - 18, toX, toY);
  else pen.lineTo(toX, toY);
  pen.stroke();
  pen.setLineDash([]);
  if (isLost) return drawCross(pen, toX, toY, 3, "bad");
  const angle = y === toY ? Math.atan2(18, (toX - x) / 2) : Math.atan2(toY - y, toX - x);
  pen.beginPath();
  pen.moveTo(toX, toY);
  for (const side of [-0.4, 0.4])
    pen.lineTo(toX - 8 * Math.cos(angle + side), toY - 8 * Math.sin(angle + side));
  pen.fill();
}

function drawCross(pen, x, y, size, color) {
  [pen.strokeStyle, pen.lineWidth] = [css(color), size / 2];
  pen.beginPath();
  for (const side of [-size, size]) {
    pen.moveTo(x - size, y - side);
    pen.lineTo(x + size, y + side);
  }
  pen.stroke();
}

const colorOfEvent = (event) =>
  events.error[event] || kindOf(event) === "truncated" ? "bad" : categoryOf(event);

function drawMark(pen, event) {
  const [x, y, kind] = [pixelOf(event), laneY.get(laneOf[event]), kindOf(event)];
  // The band of a fault shows its start and its end.
  if (kind === "fault" || kind === "healed") return;
  if (kind === "down") return drawCross(pen, x, y, 4.5, "ink");
  [pen.fillStyle, pen.strokeStyle, pen.lineWidth] = [css(colorOfEvent(event)), css("paper"), 1];
  pen.beginPath();
  if (FREQUENT.has(kind)) {
    pen.arc(x, y, 3.5, 0, 2 * Math.PI);
  } else if (kind === "violation") {
    pen.arc(x, y, 6, 0, 2 * Math.PI);
  } else {
    for (const [dx, dy] of [
      [0, -6],
      [6, 0],
      [0, 6],
      [-6, 0],
    ])
      pen.lineTo(x + dx, y + dy);
    pen.closePath();
  }
  pen.fill();
  pen.stroke();
}

// A few words for an event, or null.
function shortLabel(event) {
  const [value, text] = [events.value[event], textOf(event)];
  switch (kindOf(event)) {
    case "leader":
      return text.includes("__cluster_metadata") ? `quorum leader ${value}` : `leader, epoch ${value}`;
    case "follower":
      return `follower, epoch ${value}`;
    case "isr":
      return `ISR ${peersOf(event).join(" ")}`;
    case "controller":
      return value < 0 ? text : `wrote ISR ${peersOf(event).join(" ")}`;
    case "truncated":
      return `truncated to ${value}`;
    case "recovered":
      return `recovered to ${value}`;
    case "append":
      return `end ${value}`;
    case "fsync":
      return `fsync ${value}`;
    case "high_watermark":
      return `HW ${value}`;
    case "up":
      return "started";
    case "down":
    case "process":
    case "note":
    case "all_healed":
      return text.replace("process ", "").slice(0, 28);
    case "call":
    case "outcome":
      return text
        .split(" ", 3)
        .slice(1, kindOf(event) === "call" ? 2 : 3)
        .join(" ")
        .slice(0, 20);
    case "request":
    case "vote":
    case "resigned":
    case "removed":
    case "served":
    case "cleanup":
      return text.split(" ", 1)[0].slice(0, 20);
    default:
      return null;
  }
}

const labelY = (lane, side) =>
  laneY.get(lane) + (side === 0 ? -1 : 1) * Math.min(14, laneHeight / 2 - 4) + 0.5;

// Labels as many events as fit: rare kinds before frequent ones, and later events before earlier ones.
function drawLabels(pen, visible, taken) {
  const rank = (event) => {
    if (kindOf(event) === "truncated" || kindOf(event) === "leader") return 0;
    return isMessage(event) ? 3 : FREQUENT.has(kindOf(event)) ? 2 : 1;
  };
  pen.font = `11px ${css("sans")}`;
  [pen.strokeStyle, pen.lineWidth, pen.lineJoin, pen.textAlign] = [css("paper"), 3, "round", "left"];
  for (const event of [...visible].sort((a, b) => rank(a) - rank(b) || b - a)) {
    const [label, lane] = [shortLabel(event), laneOf[event]];
    if (label === null || (rank(event) > 1 && visible.length > 200)) continue;
    const width = pen.measureText(label).width;
    const limit = view.scope === "all" ? view.width : pixelOf(view.end);
    const left = Math.max(GUTTER + 4, Math.min(pixelOf(event) - width / 2, limit - width - 5));
    const sides = laneHeight < 30 ? [0] : [0, 1];
    const side = sides.find((each) => claim(taken.get(lane)[each], left - 4, left + width + 4));
    if (side === undefined) continue;
    pen.globalAlpha = 0.7;
    pen.strokeText(label, left, labelY(lane, side));
    pen.globalAlpha = 1;
    write(pen, isMessage(event) ? "muted" : colorOfEvent(event), label, left, labelY(lane, side));
  }
}

// Draws a bar for the frequent events of each lane and pixel, and marks for the rare ones.
function drawDensity(pen, visible) {
  const width = Math.ceil(view.width) + 1;
  const counts = new Uint32Array(run.lanes.length * width);
  const isFrequent = run.kinds.map((kind) => FREQUENT.has(kind) || kind === "request" || kind === "response");
  const rare = new Map();
  let most = 1;
  for (const event of visible) {
    const cell = laneOf[event] * width + Math.floor(pixelOf(event));
    if (isFrequent[events.kind[event]]) most = Math.max(most, ++counts[cell]);
    else rare.set(cell >> 2, event);
  }
  [pen.fillStyle, pen.globalAlpha] = [css("messages"), 0.4];
  for (const [lane, y] of laneY) {
    for (let x = GUTTER; x < width; x++) {
      const size = Math.sqrt(counts[lane * width + x] / most) * (laneHeight - 10);
      if (size > 0) pen.fillRect(x, y - size / 2 - 1, 1, size + 2);
    }
  }
  pen.globalAlpha = 1;
  for (const event of rare.values()) drawMark(pen, event);
}

function drawSelection(pen) {
  const event = view.selected;
  if (view.shown[rowOf(event)] !== event || kindOf(event) === "violation") return;
  if (isMessage(event)) drawArrow(pen, event, "accent", 2);
  [pen.strokeStyle, pen.lineWidth] = [css("accent"), 2];
  pen.beginPath();
  pen.arc(pixelOf(event), laneY.get(laneOf[event]), 8, 0, 2 * Math.PI);
  pen.stroke();
}

// The shown event whose mark or arrow is nearest to a point of the lanes, or -1.
export function eventNear(x, y) {
  let [nearest, least] = [-1, 12];
  const around = shownBetween(x - 200, x + 12);
  for (const event of around.length > DETAILED_EVENTS_MAX ? shownBetween(x - 3, x + 3) : around) {
    let distance = Math.hypot(pixelOf(event) - x, laneY.get(laneOf[event]) - y);
    if (isMessage(event)) {
      const arrow = arrowOf(event);
      const [dx, dy] = [arrow.toX - arrow.x, arrow.toY - arrow.y];
      const along = Math.max(
        0,
        Math.min(1, ((x - arrow.x) * dx + (y - arrow.y) * dy) / (dx * dx + dy * dy || 1)),
      );
      // A mark wins against an arrow that starts or ends at it.
      distance = Math.hypot(arrow.x + along * dx - x, arrow.y + along * dy - y) + 4;
    }
    if (distance < least) [nearest, least] = [event, distance];
  }
  return nearest;
}
