// Errors that reach the worker inside other errors, or from another copy of the package.

import { test } from "vitest";
import { GiveUp, RetryAfter } from "../dist/index.js";
import * as copy from "../dist/job.js?copy";
import { newQueue, startWorker, until } from "./helpers.mjs";

const group = (...errors) => new AggregateError(errors, "All promises were rejected");
const wrap = (cause, message = "step_failed") => new Error(message, { cause });
const named = (name, fields) => Object.assign(new Error("text"), { name, ...fields });
const real = new Error("mailbox_full");
const loop = wrap(undefined);
loop.cause = group(loop, real);

class Declined extends copy.GiveUp {
  name = "Declined";
}

// Each row has what the first attempt throws, and then the state, the attempts and the reason. A second attempt succeeds.
for (const [name, error, state, attempts, reason] of [
  ["nested groups", () => group(group(real), new TypeError("b")), "done", 2, /^mailbox_full\n.*and TypeError: b/s],
  ["a group as a cause", () => wrap(group(real)), "done", 2, /^step_failed\ncaused by mailbox_full/],
  ["long wrappers", () => Array(6).fill("x".repeat(2000)).reduce(wrap, real), "done", 2, /caused by mailbox_full/],
  ["a cycle", () => loop, "done", 2, /mailbox_full/],
  ["a failed cleanup", () => named("SuppressedError", { suppressed: real, error: "close" }), "done", 2, /^mailbox_full\nand close/],
  ["GiveUp in a group", () => group(real, new RetryAfter(1), new GiveUp("no")), "dead", 1, /^no$/],
  ["GiveUp as a cause", () => wrap(new GiveUp("no")), "dead", 1, /^no$/],
  ["GiveUp of another copy", () => new Declined("no"), "dead", 1, /^no$/],
  ["another error with that name", () => named("GiveUp"), "done", 2, /^GiveUp: text/],
  ["RetryAfter of another copy", () => new copy.RetryAfter(600), "delayed", 0, /^$/],
  ["the longest RetryAfter", () => group(new RetryAfter(0), wrap(new RetryAfter(600))), "delayed", 0, /^$/],
  ["RetryAfter with another error", () => group(new RetryAfter(600), real), "delayed", 1, /^mailbox_full/],
  ["RetryAfter in the past", () => new RetryAfter(-3), "done", 1, /^$/],
]) {
  test(name, async (t) => {
    const queue = await newQueue({ retryDelay: 0 });
    let runs = 0;
    startWorker(t, queue, () => (runs++ === 0 ? Promise.reject(error()) : undefined));
    const job = await queue.send(1);
    await until(async () => !["ready", "leased"].includes((await job.status()).state));
    const status = await job.status();
    t.expect(status).toMatchObject({ state, attempts });
    t.expect(status.reason ?? "").toMatch(reason);
  });
}
