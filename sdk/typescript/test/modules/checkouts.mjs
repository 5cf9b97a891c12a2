// Each case charges, goes on in its own way, and must end alike in a test run and on a node.

import { once } from "node:events";
import { GiveUp } from "../../dist/index.js";

const nothing = () => {};
const giveUp = () => Promise.reject(new GiveUp("no_stock"));
const fail = () => Promise.reject(new Error("carrier_down"));
const commit = { commit: true };
const ship = (job, run = nothing) => job.step("ship", run, { attempts: 1, commit: true });
const queue = (job, name) => job.queue.replace(/\w+$/, name);

/** The outcome is "done", "refunded", or the start of the reason of a dead job. */
export const cases = {
  "a commit": ["done", ship],
  "a commit call": ["done", (job) => job.call("good", queue(job, "child"), true, commit)],
  "a commit without items": ["done", (job) => job.callMany("none", "q", [], commit).then(() => job.wait("nap", 0))],
  "a second carrier": ["done", (job) => job.step("first", giveUp, commit).catch(() => ship(job))],
  GiveUp: ["refunded", giveUp],
  "a timeout": ["refunded", (job) => job.waitFor("approval", 0)],
  "a step that gives up": ["refunded", (job) => job.step("pack", giveUp)],
  "a failed step": ["step_failed", (job) => job.step("pack", fail, { attempts: 1 })],
  "a child that gives up": ["refunded", (job) => job.call("bad", queue(job, "child"), false)],
  "GiveUp in the commit": ["refunded", (job) => ship(job, giveUp)],
  "GiveUp as a cause in the commit": ["refunded", (job) => ship(job, () => Promise.reject(new Error("no", { cause: new GiveUp() })))],
  "GiveUp in a group in the commit": ["commit_unknown", (job) => ship(job, () => Promise.any([giveUp(), fail()]))],
  "GiveUp after the commit's timeout": [
    "commit_unknown",
    (job) => job.step("ship", () => once(job.signal, "abort").then(giveUp), { timeout: 0.001, commit: true }),
  ],
  "a caught failure of the commit": ["commit_unknown", (job) => ship(job, fail).catch(giveUp)],
  "a bad send in the commit": ["commit_unknown", (job) => ship(job, () => job.send("", 1))],
  "a failed child of the commit": ["commit_unknown", (job) => job.call("bad", queue(job, "child"), false, commit).catch(nothing)],
  "a return": ["not_committed", nothing],
  "a restart": ["not_committed", (job) => job.restart("a commit")],
  "a repeated name": ["invalid_step", (job) => job.step("charge", nothing)],
  "a bad send": ["invalid", (job) => job.send("", 1)],
  "a bad follow-up job": ["invalid_payload", (job) => job.send("q", NaN)],
  "a second commit": ["invalid_step", (job) => ship(job).then(() => job.step("again", giveUp, commit))],
  "GiveUp after the commit": ["no_stock", (job) => ship(job).then(giveUp)],
};

export default async function checkout(job) {
  await job.step("charge", nothing, { onRollback: [queue(job, "refund"), job.turnId] });
  await cases[job.data][1](job);
}
