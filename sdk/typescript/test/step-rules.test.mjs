// Single runs of a handler with a given delivery, for the cases that are hard to arrange with a node.

import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { GiveUp, RetryAfter } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { deliver } from "./deliver.mjs";

const fail = () => Promise.reject("jam");
const snooze = () => Promise.reject(new RetryAfter(5));
const pay = (work, attempts) => (job) => job.step("pay", work, { attempts });
const tried = (Count, reason) => ({ Try: { Name: "pay", Count, Error: reason } });
const began = (Count, Attempts) => ({ Try: { Name: "pay", Count, Attempts } });
const failed = (reason) => ({ Step: { Name: "pay", Error: reason, Technical: true } });
const saved = (Name) => ({ Kind: "step", Name, Value: `"${Name}"` });
const manySteps = (length) => Array.from({ length }, (_, i) => saved(`s${i}`));
const itemsOf = (letters) => [...letters].map((data) => ({ data }));
const call = (letters) => async (job) => (await job.callMany("c", "kids", itemsOf(letters))).join("");

/** Returns the entries of a call whose children have returned their indexes. */
function called(letters, more) {
  const Children = [...letters];
  const Hashes = Children.map((letter) => createHash("sha256").update(`"${letter}"`).digest("hex").slice(0, 16));
  const ends = Children.map((_, Index) => ({ Kind: "child", Name: "c", Index, Value: String(Index), ...more }));
  return [{ Kind: "call", Name: "c", Children, Hashes, ...more }, ...ends];
}

test("only a step with attempts is counted, and uncounted attempts of the job stand in", async ({ expect }) => {
  const attributes = { ApproximateReceiveCount: "3" };
  const writesOf = async (attempts, fields) => (await deliver(pay(fail, attempts), { attributes, ...fields })).writes;
  expect(await writesOf(undefined)).toEqual([]);
  expect(await writesOf(2)).toEqual([began(1, 2)]);
  expect(await writesOf(2, { Tries: [tried(1).Try] })).toEqual([began(2, 2), failed("jam")]);
  expect(await writesOf(2, { Tries: [tried(2).Try] })).toEqual([failed(expect.stringMatching(/^attempts_used: /))]);
  expect(await writesOf(undefined, { Tries: [tried(0, "held").Try] })).toEqual([{ Step: { Name: "pay", Error: "held" } }]);
  expect(await writesOf(2, { Uncounted: true })).toEqual([began(1, 2), failed("jam")]);
  expect(await writesOf(2, { Uncounted: true, Failures: [{ Error: "process_died: x" }] })).toEqual([failed("process_died: x")]);
});

test("a try is taken back after a snooze, a stop before its start, and the failure of a step that it awaits", async ({ expect }) => {
  const writes = [began(1, 1), tried(0)];
  expect((await deliver(pay(snooze, 1))).writes).toEqual(writes);
  expect((await deliver(pay(fail, 1), {}, (written) => written.length > 0)).writes).toEqual(writes);
  const follows = (job) => {
    const first = job.step("first", fail);
    return Promise.all([first, pay(() => first, 1)(job)]);
  };
  expect((await deliver(follows)).writes).toEqual(writes);
});

test("a wait lets running steps end, and yields to a failure, a snooze or a stop", async ({ expect }) => {
  const beside = (work) => (job) => Promise.all([job.step("pay", work), job.wait("nap", 60)]);
  const Wait = { Name: "nap" };
  expect(await deliver(beside(() => sleep(5)))).toMatchObject({ Wait, writes: [{ Step: { Name: "pay" } }] });
  expect((await deliver(beside(fail))).Error).toBe('step "pay": jam');
  expect((await deliver(beside(snooze))).DelaySeconds).toBe(5);
  expect((await deliver(beside(fail), {}, () => true)).DelaySeconds).toBe(0);
  let runs = 0;
  const givesUp = beside(() => Promise.reject(new GiveUp(`run ${++runs}`)));
  expect((await run(givesUp, 0)).error.reason).toBe("run 1");
  expect(await deliver(givesUp)).toMatchObject({ Wait, writes: [tried(0, "run 2")] });
});

test("saved steps return in the order of their entries", async ({ expect }) => {
  const seen = [];
  const branch = async (job, names) => {
    for (const name of names) seen.push(await job.step(name, fail));
  };
  await deliver((job) => Promise.all(["d", "ce", "ab"].map((names) => branch(job, names))), { Steps: [..."axbcde"].map(saved) });
  expect(seen.join("")).toBe("abcde");
  const race = (job) => Promise.race([job.step("quote", () => 7), job.wait("timeout", 5)]);
  expect((await run(race, 0)).result).toBe(7);
});

test("items get their own results, and a shifted list is refused", async ({ expect }) => {
  const advice = expect.stringContaining("save the list in a step");
  const Steps = called("aba");
  for (const [letters, Result] of [
    ["baa", '"102"'],
    ["axy", '"012"'],
    [["b", NaN, "a"], '"012"'],
    ["abab", '"012"'],
    ["", '"012"'],
  ]) {
    expect(await deliver(call(letters), { Steps }), String(letters)).toMatchObject({ Result, log: "" });
  }
  for (const entries of [Steps, called("a"), called("aba", { Voided: "now" })]) {
    expect(await deliver(call("xab"), { Steps: entries })).toMatchObject({ Dead: true, Error: advice });
  }
  expect(await deliver(call("b"), { Steps: called("ab", { Hashes: undefined }) })).toMatchObject({ Result: '"01"' });
});

test("a test run matches items, too, and a failure has its present index", async ({ expect }) => {
  const items = itemsOf("ab");
  const { error } = await run((job) => job.callMany("c", "kids", items.reverse()), 0, { children: { c: [new Error("jam"), 1] } });
  expect(error.index).toBe(1);
});

test("a repeated call and a dead letter have room", async ({ expect }) => {
  const Steps = [...manySteps(997), ...called("ab", { Voided: "now" })];
  expect((await deliver(call("ab"), { Steps })).Wait?.Name).toBe("c");
  const letter = { Steps, attributes: { DeadLetterQueueSource: "orders" } };
  const refund = (job) => job.step("refund", () => 1);
  expect((await deliver(refund, letter)).Result).toBe("1");
  expect((await deliver(refund, { ...letter, Steps: manySteps(1100) })).Error).toContain("the limit is 1100");
});

test("the error for a limit has a remedy that works", async ({ expect }) => {
  expect((await deliver(call("a".repeat(998)))).Error).toContain("Split it");
  expect((await deliver(call("a".repeat(999)))).Error).toMatch(/1001 entries.*use a set/);
  const [entry, end] = called("a");
  const Steps = [entry, { ...end, Value: "", Error: "result_too_large" }];
  expect((await deliver(call("a"), { Steps })).Error).toMatch(/result_too_large.* 18 bytes.*1 MiB.*addresses/);
});

test("a wait carries the progress, and a delete the unread signals", async ({ expect }) => {
  const waits = (job) => {
    job.progress(`old${"€".repeat(400)}`);
    return job.wait("nap", 1);
  };
  expect((await deliver(waits)).Wait.Progress).toBe("€".repeat(341));
  const Steps = [{ Kind: "signal", Name: "vote" }];
  expect((await deliver(() => {}, { Steps })).UnreadSignals).toEqual([1]);
});

test("a record from another queue is logged", async ({ expect }) => {
  const logOf = async (...given) => (await deliver(...given)).log;
  expect(await logOf(pay(fail), { Steps: [{ ...saved("pay"), SavedIn: "orders" }] })).toMatch(/"pay".*queue orders/);
  expect(await logOf(pay(fail), { Steps: [{ ...saved("pay"), SavedIn: "q" }] })).toBe("");
});
