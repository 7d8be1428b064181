// Generates a saved trace with an exact number of events: a producer writes to three brokers, the leader is
// killed, and a follower truncates a committed record.

// Markup that would run or load something if the page did not treat it as text.
export const MARKUP = `</script><!--<script><img src="missing.png" onerror="window.injected=1">`;

// Returns the trace's text. It has `count` events with the violation, of which the last ten follow it.
export function generateTrace(count) {
  const lines = [{ scenario: { name: `generated ${MARKUP}`, seed: 7 } }];
  for (const machine of ["b1", "b2", "b3", "p1", MARKUP, "harness"]) lines.push({ machine });
  let [number, at] = [0, 0];
  const add = (actor, kind, text, more = {}) => {
    at += 20_000 + (number % 7) * 30_000;
    lines.push({ event: { number, at, actor, kind, text, subjects: ["t0-0"], ...more } });
    return number++;
  };
  const send = (from, to, kind, text, more) => {
    const sent = add(from, kind, text, { peers: [to], ...more });
    lines.push({ received: { number: sent, at: at + 15_000 } });
    return sent;
  };
  const lead = (leader, epoch, isr) => {
    add(leader, "leader", `became leader of t0-0 in epoch ${epoch}`, { epoch });
    add(leader, "isr", `ISR of t0-0 is ${isr.join(" ")}`, { epoch, peers: isr });
  };
  lead("b1", 0, ["b1", "b2", "b3"]);
  add(MARKUP, "call", `#0 ${MARKUP}`, { subjects: [MARKUP] });
  add("b1", "cleanup", MARKUP, { subjects: [MARKUP] });
  let end = 0;
  while (number + 40 < count) {
    const [offsets, position] = [[end, end + 3], { offsets: [end + 3, end + 3] }];
    const call = add("p1", "call", `#${end} produce 3 records to t0-0 starting with 1/${end}, acks -1`);
    const request = send("p1", "b1", "request", "Produce request: t0-0, 300 bytes, acks -1");
    for (const broker of ["b1", "b2", "b3"]) {
      if (broker !== "b1")
        send("b1", broker, "response", `Fetch response: t0-0 300 bytes, high watermark ${end}`);
      add(broker, "append", `appended t0-0 [${end}, ${end + 3})`, { offsets });
      add(broker, "fsync", `fsynced t0-0 up to ${end + 3}`, position);
    }
    add("b1", "high_watermark", `high watermark of t0-0 is ${end + 3}`, position);
    send("b1", "p1", "response", `Produce response: t0-0 at ${end}`, { request });
    add("p1", "outcome", `#${end} at ${end}`, { request: call, offsets });
    end += 3;
  }
  while (number + 17 < count) add("b1", "served", "served t0-0");
  add("harness", "fault", "fault f0: Kill { down_ms: 900 } of b1", { subjects: ["f0"], peers: ["b1"] });
  add("b1", "down", "process killed", { subjects: [] });
  at += 2e9;
  lead("b2", 1, ["b2", "b3"]);
  add("b3", "follower", "became follower of b2 for t0-0 in epoch 1", { epoch: 1 });
  add("b3", "truncated", `truncated t0-0 to ${end - 3}`, { offsets: [end - 3, end - 3] });
  const what = `t0-0: ISR member 3 truncated its log to ${end - 3}, but records up to ${end} were committed ${MARKUP}`;
  lines.push({ violation: { invariant: "I13", checker: "in_sync", time: at, what } });
  add("b1", "up", "process started, incarnation 2", { subjects: [] });
  add("harness", "healed", "fault f0 healed", { subjects: ["f0"] });
  while (number + 1 < count) add("b2", "served", "served t0-0 afterwards");
  lines.push({ end: { hash: "0" } });
  return { text: lines.map((line) => JSON.stringify(line)).join("\n"), end };
}
