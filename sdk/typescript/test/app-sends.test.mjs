// Sends without a node. A recording covers the process, so these tests run in turn.

import { vi } from "vitest";
import { z } from "zod";
import { App } from "../dist/index.js";
import { recording } from "../dist/testing.js";
import { Doc, doc } from "./app-helpers.mjs";
import { sequential as test } from "./sequential.mjs";

const app = new App("a");
const index = app.remote("index", { payload: Doc, key: ({ id }) => id, group: ({ customer }) => customer, debounce: 5 });
const paid = app.topic("paid");

test("a row of the outbox has the declared and the given options", async ({ expect }) => {
  const query = vi.fn();
  await index.sendToOutbox({ query }, doc, { table: 'my.out"box', priority: 2, keep: 9, attributes: { a: "b" } });
  await paid.sendToOutbox({ query });
  const [[text, values], [, plain]] = query.mock.calls;
  expect(text).toContain('INTO "my"."out""box" (');
  expect(JSON.parse(values.pop())).toEqual({
    a: { DataType: "String", StringValue: "b" },
    "fastqueue.options": { MessageDeduplicationId: "1", IfExists: "replace", KeepSeconds: 9 },
  });
  expect(values).toEqual(["a.index", JSON.stringify(doc), "acme", 2, 5]);
  expect(plain).toEqual(["a.paid", "null", null, null, null, '{"fastqueue.options":{}}']);
});

test.for([
  ["first argument", { query: 1 }, doc],
  ["pool.connect", { idleCount: 0 }, doc],
  ["invalid_payload", {}, { ...doc, id: "1" }],
  ["cannot join a set", {}, doc, { set: "s" }],
  ["SCHEMA.TABLE", {}, doc, { table: "" }],
  ["130 bytes", {}, doc, { key: "é".repeat(65) }],
  ["reserved", {}, doc, { attributes: { "fastqueue.options": "a" } }],
])("bad input inserts nothing: %s", async ([text, db, data, options], { expect }) => {
  const query = vi.fn();
  await expect(index.sendToOutbox({ query, ...db }, data, options)).rejects.toThrow(text);
  expect(query).not.toHaveBeenCalled();
});

test("a recording has all checked sends, and ends with its function", async ({ expect }) => {
  const query = vi.fn();
  const sent = await recording(async () => {
    await expect((await index.send(doc)).result()).rejects.toThrow("bindApps");
    await paid.sendMany([{ data: 1 }, { data: 2 }]);
    await paid.sendToOutbox({ query }, 3);
  });
  expect(sent[0]).toEqual({ queue: "a.index", data: doc, key: "1", group: "acme", ifExists: "replace", delay: 5 });
  expect([sent.of(paid), query.mock.calls]).toEqual([[1, 2, 3], []]);
  await expect(recording(() => index.send({}))).rejects.toThrow("invalid_payload");
  await expect(paid.send()).rejects.toThrow("ignores FASTQUEUE_URL");
});

test("a rollback cannot overtake a row", async ({ expect }) => {
  const query = vi.fn();
  await Promise.all([index.sendToOutbox({ query }, doc), paid.sendToOutbox({ query }), query("ROLLBACK")]);
  const slow = app.remote("slow", { payload: z.number().refine(async () => true) });
  await expect(slow.sendToOutbox({ query }, 1)).rejects.toThrow("synchronous schema");
  expect(query.mock.calls.map(([text]) => text.split(" ")[0])).toEqual(["INSERT", "INSERT", "ROLLBACK"]);
});

test("a recording has the changes of customer schedules, which need no node", async ({ expect }) => {
  const sent = await recording(async () => {
    await index.scheduleFor(17, "0 9 * * *", doc, { timeZone: "Asia/Tokyo" });
    await expect(index.scheduleFor(17, "0 9 * * *", { id: 1 })).rejects.toThrow("schema");
    await index.unscheduleFor(17);
  });
  const job = { queue: "a.index", data: doc, key: "1", group: "acme", ifExists: "replace", delay: 5 };
  expect(sent).toEqual([]);
  expect(sent.actions).toEqual([
    { queue: "a.index", action: "schedule", id: "17", cron: "0 9 * * *", timeZone: "Asia/Tokyo", job },
    { queue: "a.index", action: "unschedule", id: "17" },
  ]);
});
