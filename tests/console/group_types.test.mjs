// @ts-check
// Shows a consumer group, a share group and a streams group, each with a member whose ID is HTML.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Cluster, Tab, eventually } from "./harness.mjs";
import { int, send, sized } from "./wire.mjs";

const cluster = new Cluster(["--nodes", "1", "--set", "group.streams.initial.rebalance.delay.ms=0"]);
after(() => cluster.stop());

const HOSTILE = "<b id=injected>";
const [NULL, END, EMPTY, ONE] = [0, 0, 1, 2].map((byte) => int(1, byte));
const text = (/** @type {string} */ short) => Buffer.concat([int(1, short.length + 1), Buffer.from(short)]);

const [tide, timeout] = [[ONE, text("tide")], int(4, 60_000)];
const changelogs = [ONE, text("tide-changelog"), int(4, 0), int(2, 0), EMPTY, END];
const topology = [int(1, 1), int(4, 0), ONE, text("0"), ...tide, EMPTY, ...changelogs, EMPTY, EMPTY, EMPTY, END, END];
const processFields = [text(HOSTILE), int(1, -1), NULL, NULL, NULL, int(1, 0)];

/** For each type: the key of its heartbeat, the fields of a join after the epoch, and the text of its two pages. */
const TYPES = {
  consumer: {
    key: 68,
    fields: [NULL, NULL, timeout, ...tide, NULL, NULL, EMPTY],
    offsets: /Assignor uniform/,
    members: /tide 0, 1 Same/,
  },
  share: { key: 76, fields: [NULL, ...tide], offsets: /No member is fetching/, members: /tide 0, 1/ },
  streams: {
    key: 88,
    fields: [int(4, 0), NULL, NULL, timeout, ...topology, EMPTY, EMPTY, EMPTY, ...processFields],
    offsets: /0 tide – tide-changelog/,
    members: /tide 0, 1 Active 0_0, 0_1 Same/,
  },
};

test("each type of group has its pages", async (context) => {
  await cluster.ready();
  cluster.run(["topics", "create", "tide", "-p", "2"]);
  const tab = await Tab.open(cluster.url);
  context.after(() => tab.browser.close());
  for (const [type, { key, fields, offsets, members }] of Object.entries(TYPES)) {
    const header = [int(2, key), int(2, 1), int(4, 1), sized(2, Buffer.from("worker")), END];
    await eventually(async () => {
      await send(cluster.nodes[0].address, ...header, text(type), text(HOSTILE), int(4, 0), ...fields, END);
      assert.match(await tab.go(`/groups/members?id=${type}`), members);
    });
    await tab.check(`${type}-members`);
    assert.match(await tab.go(`/groups/group?id=${type}`), offsets);
    await tab.check(`${type}-group`);
  }

  // A member in another process that reports task offsets gets a warm-up task.
  const header = [int(2, TYPES.streams.key), int(2, 1), int(4, 1), sized(2, Buffer.from("worker")), END];
  const reporting = [text("other"), int(1, -1), NULL, EMPTY, EMPTY, int(1, 0)];
  const fields = [...TYPES.streams.fields.slice(0, -processFields.length), ...reporting];
  await eventually(async () => {
    await send(cluster.nodes[0].address, ...header, text("streams"), text("second"), int(4, 0), ...fields, END);
    assert.match(await tab.go("/groups/members?id=streams"), /Warm-up 0_1 Active 0_1/);
  });
});
