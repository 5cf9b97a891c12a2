// app.check: replays waiting jobs against the code of this process.

import { AsyncResource } from "node:async_hooks";
import { clearTimeout, setTimeout } from "../clock.js";
import { Attempt, type Task } from "../engine/attempt.js";
import { FastQueueError, hasCode, invalid } from "../errors.js";
import type { Peeked } from "../job-handle.js";
import { type Middleware, wrap } from "../middleware.js";
import { functionOf } from "../module.js";
import { dryRun } from "../net/dry-run.js";
import { type Http, pathOf } from "../net/http.js";
import type { Ending, Pushed, Wait } from "../run-protocol.js";
import { peekAll } from "../search.js";
import { checked } from "./checks.js";
import type { Declarations } from "./deployment.js";
import type { AppCheckOptions } from "./options.js";

/** The waiting jobs of a queue among which the sample is chosen, unless the sample is larger. */
const maxListed = 10_000;
const replayMs = 30_000;
const advice = "Keep the old steps and waits for these jobs, guard a new one with job.has, or use a new job name.";

export async function checkApp({ all }: Declarations, options: AppCheckOptions): Promise<string> {
  const { sample = 100, middleware } = checked("app.check", options, ["sample"], ["middleware"]);
  if (sample === 0) throw invalid("app.check: sample must be at least 1.");
  const problems = [];
  let count = 0;
  for (const job of all.filter(({ kind }) => kind === "job")) {
    const handler = wrap(await functionOf<Task["handler"]>(job.handler), await functionOf<Middleware | undefined>(middleware));
    const task = { ...job.parts, handler, context: dryRun(() => new AsyncResource("fastqueue.check")) };
    const { http } = job.queue.parts.connection;
    for (const MessageId of (await sampleOf(http, job.name, sample).catch(ignoreMissing)) ?? []) {
      const body = { Action: "PeekMessage", MessageId };
      const call = { method: "POST", path: pathOf("queue", job.name), body, expect: "Messages", isRead: true } as const;
      const peeked = (await http.call<{ Messages: Peeked[] }>(call).catch(ignoreMissing))?.Messages[0];
      if (!peeked?.Waiting) continue; // it has gone on since the list was read
      count++;
      const wait = describe(peeked.Waiting);
      const problem = await replay(task, { ...deliveryOf(peeked), Workflow: job.settings.workflow }, wait);
      if (problem) problems.push(`${job.name}: job ${MessageId} is at ${wait}, but ${problem}`);
    }
  }
  const summary = `Waiting jobs checked: ${count}, failed: ${problems.length}.`;
  if (problems.length === 0) return summary;
  throw new FastQueueError({ code: "check_failed", detail: [summary, ...problems, advice].join("\n") });
}

/** Returns IDs from each wait in turn, so that a crowded wait does not hide a rare one. */
async function sampleOf(http: Http, queue: string, size: number): Promise<string[]> {
  const counts = new Map<string, number>();
  const jobs = [];
  for await (const { MessageId, Waiting } of peekAll(http, queue, { State: "delayed" })) {
    if (!Waiting) continue;
    const rank = counts.get(describe(Waiting)) ?? 0;
    counts.set(describe(Waiting), rank + 1);
    jobs.push({ MessageId, rank });
    if (jobs.length >= Math.max(maxListed, size)) break;
  }
  jobs.sort((a, b) => a.rank - b.rank);
  return jobs.slice(0, size).map((job) => job.MessageId);
}

/** Returns what the handler does instead of reaching the wait. Steps do not begin, as during a shutdown. */
async function replay(task: Task, message: Pushed, wait: string): Promise<string | undefined> {
  let problem: string | undefined;
  const attempt = new Attempt(task, message, (call) => {
    if (call.type === "log" && call.once?.startsWith("options ")) problem ??= call.text.replace(/^job \S+/, "the code changes");
    if (call.type === "isStopping") problem ??= `the code first runs the unsaved step "${call.step}".`;
    return call.type === "isStopping";
  });
  const ending = await new Promise<Ending | undefined | "late">((resolve) => {
    const timer = setTimeout(() => resolve("late"), replayMs);
    void attempt
      .run()
      .then(resolve)
      .then(() => clearTimeout(timer));
  });
  if (ending === "late") {
    attempt.tell("time_limit");
    return `the code has not reached a wait within ${replayMs / 1000} seconds.`;
  }
  if (problem || ending?.action !== "ReturnMessage") return problem ?? "the code finishes the job.";
  const { Wait, Error: reason } = ending.fields;
  if (Wait) return describe(Wait) === wait ? undefined : `the code reaches ${describe(Wait)}.`;
  return reason ? `the code fails: ${reason}` : "the code restarts, snoozes or cancels the job.";
}

function deliveryOf(job: Peeked): Pushed {
  const { MessageGroupId, MessageDeduplicationId, DeadLetterQueueSource, Waiting } = job;
  // With a void record, the handler makes its open call again, and the items are compared.
  const openCall = Waiting?.Kind === "call" && job.Steps?.findLast(({ Kind }) => Kind === "call");
  const Steps = job.Steps?.map((entry) => (entry === openCall ? { ...entry, Voided: entry.Time } : entry));
  const labels = { MessageGroupId, MessageDeduplicationId, DeadLetterQueueSource, Set: job.Set };
  const SystemAttributes = { ...labels, ApproximateReceiveCount: "1", SentTimestamp: String(Date.parse(job.Sent ?? "")) };
  return { ...job, Steps, SystemAttributes, ReceiptHandle: "", MaxAttempts: 0, Rollbacks: true };
}

function describe({ Kind, Name, OtherNames = [] }: Pick<Wait, "Kind" | "Name" | "OtherNames">): string {
  const noun = { sleep: "wait", signal: "wait for", call: "call" }[Kind];
  return `the ${noun} "${[Name, ...OtherNames].sort().join('" or "')}"`;
}

function ignoreMissing(error: unknown): undefined {
  if (!hasCode(error, "queue_not_found") && !hasCode(error, "message_not_found")) throw error;
}
