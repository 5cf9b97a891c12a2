// onRollback, commit and turnId without a node.

import { test } from "vitest";
import { z } from "zod";
import { App, GiveUp } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { nothing } from "./app-helpers.mjs";
import { deliver } from "./deliver.mjs";
import checkout, { cases } from "./modules/checkouts.mjs";

const app = new App("shop");
const refund = app.remote("refund", { payload: z.string(), key: String, ifExists: "once", group: () => "bank" });
const undo = { onRollback: [refund, "key"] };
const commit = { commit: true };
const refunds = [{ queue: "shop.refund", data: "key", group: "bank" }];
const held = { Kind: "compensation", Name: "charge", Queue: "shop.refund" };

test.for(Object.entries(cases))("a test run with %s", async ([name, [outcome]], { expect }) => {
  const ran = await run(checkout, name, { children: { good: [1], bad: [new GiveUp("no")] } });
  expect(ran.rolledBack ? "refunded" : (ran.error?.message.split(":")[0] ?? ran.state)).toBe(outcome);
  expect(ran.compensations?.length).toBe(outcome === "refunded" ? 1 : undefined);
  if (outcome.includes("commit")) expect(ran).toMatchObject({ state: "dead", heldCompensations: [{ queue: "refund" }] });
});

test.for([
  [{ stopBefore: "charge" }, "", undefined],
  [{ stop: { at: "approval" } }, "charge", refunds],
  [{ stopBefore: "pack" }, "charge", refunds],
  [{ stopBefore: "ship" }, "charge pack", refunds],
  [{ stopBefore: "mail" }, "charge pack ship mail", undefined],
])("a handler that catches everything cannot ignore %j", async ([options, effects, compensations], { expect }) => {
  const done = [];
  const order = async (job) => {
    const step = (name, options) => job.step(name, () => done.push(name), options).catch(nothing);
    await step("charge", undo);
    await job.wait("approval", 1).catch(nothing);
    await step("pack");
    await step("ship", commit);
    await step("mail");
  };
  const ran = await run(order, 0, options);
  expect([done.join(" "), ran.compensations]).toEqual([effects, compensations]);
});

test.for([
  [{ onRollback: [refund, 1] }, "does not match its schema"],
  [{ onRollback: [refund, "x".repeat(256 << 10)] }, "payload of onRollback has"],
  [{ onRollback: refund }, "onRollback takes"],
  [{ onRollback: [nothing, 1] }, "onRollback takes"],
  [{ onRollback: [app.topic("news"), 1] }, "topic"],
  [{ commit: "yes" }, "true or false"],
])("bad options %# have no effect", async ([options, text], { expect }) => {
  let tries = 0;
  for (const handler of [(job) => job.step("s", () => tries++, options), (job) => job.call("c", "q", 1, options)]) {
    const { state, error, children } = await run(handler, 0);
    expect([state, tries, children]).toEqual(["dead", 0, []]);
    expect(error.message).toMatch(new RegExp(`^invalid_step: .*${text}`));
  }
});

test("a commit does not overtake a concurrent compensation", async ({ expect }) => {
  const { state } = await run((job) => Promise.all([job.step("a", nothing, undo), job.step("b", nothing, commit)]), 0);
  expect(state).toBe("done");
});

test("a commit that a crash has cut off is unknown, but a stored GiveUp has no effect", async ({ expect }) => {
  const ship = (job) => job.step("ship", nothing, { attempts: 1, commit: true });
  const after = (fields) =>
    deliver(ship, { Steps: [held, { Kind: "commit", Name: "ship" }], Tries: [{ Name: "ship", Count: 1, ...fields }] });
  expect(await after({})).toEqual({ Dead: true, Technical: true, Error: expect.stringContaining("attempts_used"), writes: [], log: "" });
  expect(await after({ Error: "no" })).toMatchObject({ RollBack: true, writes: [{ Step: { NoEffect: true } }] });
});

test("GiveUp before the first step rolls back, but an unreadable payload does not", async ({ expect }) => {
  const message = { Steps: [held] };
  expect((await deliver(() => new GiveUp(), message)).RollBack).toBe(true);
  for (const Body of ["{", '{"n":12345678901234567890}']) {
    const { Dead, RollBack } = await deliver((job) => job.data.n, { ...message, Body });
    expect([Dead, RollBack]).toEqual([true, undefined]);
  }
  expect((await deliver((job) => job.has("charge"), message)).Result).toBe("true");
});

test("each turn has its own turnId and commit", async ({ expect }) => {
  const ids = [];
  await run(async (job) => {
    await job.step("bill", () => ids.push(job.turnId.replace(job.id, "id")), { ...undo, ...commit });
    if (job.data < 2) await job.restart(job.data + 1);
  }, 0);
  expect(ids).toEqual(["id", "id-1", "id-2"]);
});

test("a commit that gives up after the job was told to end is unknown", async ({ expect }) => {
  const controller = new AbortController();
  const ship = () => {
    controller.abort();
    throw new GiveUp("aborted");
  };
  const ran = await run((job) => job.step("ship", ship, { ...undo, ...commit }), 0, { signal: controller.signal });
  expect([ran.error.message, ran.heldCompensations]).toEqual([expect.stringMatching(/^commit_unknown/), refunds]);
});

test("a test run takes the ID of its job", async ({ expect }) => {
  const ids = app.job("ids", (job) => [job.id, job.turnId]);
  expect((await run(ids, 0, { id: "second" })).result).toEqual(["second", "second"]);
});
