// Stops and timeouts after a deploy, and what a clean-up learns, without a node.

import { test } from "vitest";
import { z } from "zod";
import { App, isFailure } from "../dist/index.js";
import { run, timedOut } from "../dist/testing.js";
import { nothing } from "./app-helpers.mjs";
import { deliver } from "./deliver.mjs";

const charged = { Kind: "step", Name: "charge" };
const stop = (Ends, Name, ...OtherNames) => ({ Kind: "stop", Ends, Name, OtherNames });
const timeout = (Name, ...OtherNames) => ({ Kind: "timeout", Name, OtherNames });
const call = { Kind: "call", Name: "old", Children: ["1", "2", "3"] };
const pack = (job, options) => job.wait("pack", 1, options);
const caught = (error) => (isFailure(error) ? error : Promise.reject(error));
const summary = ({ writes, Wait, Stopped }) =>
  [...writes.map(({ Step }) => Step.Name), Wait?.Name ?? (Stopped ? "cancelled" : "end")].join(" ");

const order = (inside, before) => async (job) => {
  await job.step("charge", nothing);
  await before?.(job);
  try {
    await inside(job);
  } catch (error) {
    await job.step("refund", nothing);
    throw error;
  }
  await job.step("ship", nothing);
};
const old = (job) => job.wait("old", 1);
const approval = (job) => job.waitFor("yes", 1);
const wider = (job, options) => job.waitAny(["new", "yes"], 1, options);
const atYes = stop("signal", "yes");
const yes = { Kind: "signal", Name: "yes" };
const atOld = stop("sleep", "old");

test.for([
  ["a removed wait", order(pack), [atOld], "held"],
  ["a removed call", order((job) => job.call("new", "q", 1)), [call, stop("call", "old")], "held"],
  ["a wait before the try block", order(old, pack), [atOld], "held"],
  ["a call before the try block", order(old, (job) => job.call("new", "q", 1)), [atOld], "held"],
  ["an inserted wait with its own catch", order(old, (job) => pack(job).catch(caught)), [atOld], "held"],
  ["an inserted wait that is over", order(old, pack), [atOld, { Kind: "sleep", Name: "pack" }], "refund cancelled"],
  ["an added name", order(wider), [atYes], "refund cancelled"],
  ["an added name after a timeout", order(wider), [timeout("yes")], "held"],
  ["a replaced name", order(wider), [stop("signal", "no", "yes")], "held"],
  ["a wider wait in another branch", order((job) => Promise.all([wider(job), approval(job)])), [atYes], "new"],
  ["swapped names", order((job) => job.waitAny(["b", "a"], 1)), [timeout("a", "b")], "refund end"],
  ["a signal after the stop", order(wider), [atYes, yes], "refund cancelled"],
  ["a signal before the stop", order(approval, wider), [yes, atYes], "refund cancelled"],
  ["a signal for an inserted wait", order(old, approval), [atOld, yes], "refund cancelled"],
  ["an unreached step", order(wider), [{ Kind: "step", Name: "later" }, atYes], "held"],
  ["a running step", order((job) => Promise.all([job.step("s", nothing), wider(job)])), [atYes], "s refund cancelled"],
  ["an unstoppable wait", order((job) => wider(job, { stoppable: false })), [atYes], "held"],
  ["no wait", order(nothing), [atOld], "held"],
  ["no wait for its timeout", order(nothing), [timeout("a")], "held"],
])("a job meets new code with %s", async ([, handler, records, expected], { expect }) => {
  const ending = await deliver(handler, { Steps: [charged, ...records] });
  expect([ending.Error?.startsWith("code_changed") ? "held" : summary(ending), ending.log]).toEqual([expected, ""]);
});

test.for([
  [order(pack), atOld, "pack"],
  [order(nothing), atOld, "ship end"],
  [order(nothing), timeout("a"), "ship end"],
])("an unread outcome before the newest record holds nothing: %#", async ([handler, outcome, expected], { expect }) => {
  expect(summary(await deliver(handler, { Steps: [outcome, charged] }))).toBe(expected);
});

test("a wait with an added name uses the stop up, but not in a dead letter", async ({ expect }) => {
  const Steps = [atYes];
  expect(summary(await deliver((job) => wider(job).catch(() => approval(job)), { Steps }))).toBe("yes");
  expect(summary(await deliver(wider, { Steps, attributes: { DeadLetterQueueSource: "q" } }))).toBe("new");
});

test("concurrent waits with the same names get their own records", async ({ expect }) => {
  const wait = async (job, ...names) => (await job.waitAny(names, 1).catch(caught)).code;
  const Steps = [timeout("b", "a"), stop("signal", "a", "b")];
  const { Result } = await deliver((job) => Promise.all([wait(job, "a", "b"), wait(job, "b", "a")]), { Steps });
  expect(Result).toBe('["job_stopped","signal_timeout"]');
});

test("a stopped call has its results, even one that does not fit", async ({ expect }) => {
  const book = new App("a").remote("book", { result: z.string().toUpperCase() });
  const ends = [{ Value: '"hotel"' }, { Error: "cancelled" }, { Value: "7" }].map((end, Index) => ({
    Kind: "child",
    Name: "old",
    Index,
    ...end,
  }));
  const trip = async (job) => (await job.callMany("old", book, [{ data: 1 }, { data: 2 }, { data: 3 }]).catch(caught)).results;
  const { Result } = await deliver(trip, { Steps: [call, ...ends, stop("call", "old")] });
  expect(JSON.parse(Result)).toMatchObject(["HOTEL", { code: "child_failed", index: 1 }, 7]);
  expect((await deliver(trip, { Steps: [stop("call", "old")] })).Result).toBe("[]");
});

test("a test run can answer after a timeout", async ({ expect }) => {
  const review = async (job) => [(await job.waitFor("a", 1).catch(caught)).code, await job.waitFor("a", 1)];
  expect((await run(review, 0, { signals: { a: [timedOut, "ada"] } })).result).toEqual(["signal_timeout", "ada"]);
});
