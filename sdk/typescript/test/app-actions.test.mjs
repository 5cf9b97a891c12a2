// Signals, stops and cancels without a node. A recording covers the process, so these tests run in turn.

import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { promisify } from "node:util";
import { inject, vi } from "vitest";
import { App } from "../dist/index.js";
import { bindApps, recording } from "../dist/testing.js";
import { newApp } from "./app-helpers.mjs";
import { newClient } from "./helpers.mjs";
import { sequential as test } from "./sequential.mjs";

const order = new App("a").remote("order", { key: String, ifExists: "once" });

function rowsOf(query) {
  return query.mock.calls.map(([, values]) => [...values.slice(0, 5), JSON.parse(values[5])]);
}

function row(body, options) {
  return ["a.order", body, null, null, null, { "fastqueue.options": { MessageDeduplicationId: "17", ...options } }];
}

test("each action is a row, which needs no client and precedes a rollback", async ({ expect }) => {
  const query = vi.fn();
  const job = order.job(17).viaOutbox({ query });
  const inserts = [job.signal("ok", { by: "Ada" }), job.signal("ok"), job.stop("late", { beforeCommit: true }), job.stop(), job.cancel()];
  expect(rowsOf(query)).toEqual([
    row('{"by":"Ada"}', { Action: "signal", Name: "ok" }),
    row("", { Action: "signal", Name: "ok" }),
    row("late", { Action: "stop", BeforeCommit: true }),
    row("", { Action: "stop" }),
    row("", { Action: "cancel" }),
  ]);
  await Promise.all(inserts);
});

test("the group of a key is an option, and the table can be chosen", async ({ expect }) => {
  const query = vi.fn();
  await newClient().queue("a.order").job({ key: "17", group: "acme" }).viaOutbox({ query }, { table: "jobs.outbox" }).cancel();
  expect(rowsOf(query)).toEqual([row("", { Action: "cancel", MessageGroupId: "acme" })]);
  expect(query.mock.calls[0][0]).toContain('INTO "jobs"."outbox" (');
});

test.for([
  ["handle of a key", (db) => newClient().queue("q").job("id").viaOutbox(db)],
  ["must be a transaction", () => order.job(1).viaOutbox(undefined).cancel()],
  [
    "pool.connect",
    (db) =>
      order
        .job(1)
        .viaOutbox({ ...db, idleCount: 0 })
        .cancel(),
  ],
  ["no option tabel", (db) => order.job(1).viaOutbox(db, { tabel: "a" })],
  ["130 bytes", (db) => order.job("é".repeat(65)).viaOutbox(db).cancel()],
  ["1 to 128 bytes", (db) => order.job(1).viaOutbox(db).signal("")],
  ["BigInt", (db) => order.job(1).viaOutbox(db).signal("ok", 1n)],
  ["262146 bytes", (db) => order.job(1).viaOutbox(db).signal("ok", "x".repeat(262_144))],
  ["257 bytes", (db) => order.job(1).viaOutbox(db).stop("x".repeat(257))],
  ["no option force", (db) => order.job(1).viaOutbox(db).stop("", { force: true })],
  ["takes no options", (db) => order.job(1).viaOutbox(db).cancel({ force: true })],
])("a bad action inserts nothing: %s", async ([text, act], { expect }) => {
  const query = vi.fn();
  await expect(async () => act({ query })).rejects.toThrow(text);
  expect(query).not.toHaveBeenCalled();
});

test("a recording lists actions apart from sends, and ends with its function", async ({ expect }) => {
  const query = vi.fn();
  let id;
  const sent = await recording(async () => {
    await order.job(1).signal("ok", { at: new Date(0) });
    expect(await order.job(1).stop("late", { beforeCommit: true })).toBe(true);
    expect(await order.job(2).cancel()).toBe(true);
    await order.job(3).viaOutbox({ query }).signal("ok");
    const job = await order.send(4);
    await job.cancel();
    id = job.id;
    await expect(order.job(1).signal("")).rejects.toThrow("1 to 128 bytes");
  });
  const queue = "a.order";
  expect(sent).toEqual([{ queue, data: 4, key: "4", once: true }]);
  expect(sent.actions).toEqual([
    { queue, key: "1", action: "signal", name: "ok", value: { at: "1970-01-01T00:00:00.000Z" } },
    { queue, key: "1", action: "stop", reason: "late", beforeCommit: true },
    { queue, key: "2", action: "cancel" },
    { queue, key: "3", action: "signal", name: "ok" },
    { queue, id, action: "cancel" },
  ]);
  expect(query).not.toHaveBeenCalled();
  await expect(order.job(1).cancel()).rejects.toThrow("ignores FASTQUEUE_URL");
});

test("a recorded direct call still reaches a bound test node", async ({ expect, onTestFinished }) => {
  onTestFinished(bindApps(inject("node")));
  const remind = new App(randomUUID()).job("remind", { key: String, ifExists: "once" }, () => {});
  const job = await remind.send(1);
  const { actions } = await recording(() => remind.job(1).cancel());
  expect(actions).toEqual([{ queue: remind.name, key: "1", action: "cancel" }]);
  expect((await job.status()).state).toBe("cancelled");
});

test("a recorded direct call still reaches the App's own client", async ({ expect }) => {
  const remind = newApp().job("remind", { key: String, ifExists: "once" }, () => {});
  const job = await remind.send(1);
  const { actions } = await recording(async () => {
    expect([await remind.job(1).cancel(), await remind.job(2).cancel()]).toEqual([true, false]);
  });
  expect(actions).toHaveLength(2);
  expect((await job.status()).state).toBe("cancelled");
});

test("under another test runner, a recorded cancel leaves the job at FASTQUEUE_URL alone", async ({ expect }) => {
  const remind = newApp().job("remind", { key: String, ifExists: "once" }, () => {});
  const job = await remind.send(1);
  const program = `
    import { App } from "${new URL("../dist/index.js", import.meta.url)}";
    import { recording } from "${new URL("../dist/testing.js", import.meta.url)}";
    const remind = new App("a").remote("${remind.name}", { key: String, ifExists: "once" });
    const { actions } = await recording(() => remind.job(1).cancel());
    console.log(actions.length);`;
  const env = { FASTQUEUE_URL: inject("node").url, FASTQUEUE_API_KEY: inject("node").apiKey };
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", program], { env });
  expect([stdout, (await job.status()).state]).toEqual(["1\n", "ready"]);
});
