// app.check: replays open jobs against the code of this process.

import { AsyncResource } from "node:async_hooks";
import type { Task } from "../engine/attempt.js";
import { FastQueueError, hasCode, invalid } from "../errors.js";
import type { Peeked } from "../job-handle.js";
import { type Middleware, wrap } from "../middleware.js";
import { functionOf } from "../module.js";
import { dryRun } from "../net/dry-run.js";
import { type Http, pathOf } from "../net/http.js";
import { clusterLevel, type Pushed } from "../run-protocol.js";
import { checked } from "./checks.js";
import type { Deployment } from "./deployment.js";
import type { AppCheckOptions } from "./options.js";
import { describeWait, findChangedCode, Replay } from "./replay.js";

const advice = "Keep the old steps and waits for these jobs, guard a new one with job.has, or use a new job name.";
const openStates = ["delayed", "leased", "ready"];

/** The response to SampleMessages. */
interface Sample {
  MessageIds: string[];
  /** The number of open jobs with steps that do not wait. */
  Others: number;
  Dead: number;
  Next?: string;
}

interface Findings {
  problem?: string;
  changedCode: string | undefined;
  /** The saved steps and calls that the code does not ask for. */
  unreached?: string[];
}

export async function checkApp(declared: Deployment, options: AppCheckOptions): Promise<string> {
  const { sample = 100, middleware } = checked("app.check", options, ["sample"], ["middleware"]);
  if (sample === 0) throw invalid("app.check: sample must be at least 1.");
  const problems = [];
  let count = 0;
  let unchecked = 0;
  const notes = new Set<string>();
  for (const job of declared.all.filter(({ kind }) => kind === "job")) {
    const handler = wrap(await functionOf<Task["handler"]>(job.requireHandler()), await functionOf<Middleware | undefined>(middleware));
    const task = { ...job.parts, handler, context: dryRun(() => new AsyncResource("fastqueue.check")) };
    const { http } = job.queue.parts.connection;
    const chosen = await sampleOf(http, job.name, sample).catch(ignoreMissing);
    if (!chosen) continue;
    unchecked += chosen.Others + chosen.Dead;
    for (const MessageId of chosen.MessageIds) {
      const body = { Action: "PeekMessage", MessageId };
      const call = { method: "POST", path: pathOf("queue", job.name), body, expect: "Messages", isRead: true } as const;
      const peeked = (await http.call<{ Messages: Peeked[] }>(call).catch(ignoreMissing))?.Messages[0];
      if (!peeked || !openStates.includes(peeked.State)) continue; // it has ended since the list was read
      if (job.batch && !peeked.Waiting) continue; // a batch has no steps
      const delivery = () => deliveryOf(peeked);
      if (peeked.Waiting) count++;
      else unchecked--;
      const found: Findings = peeked.Waiting
        ? await checkWaiting(task, delivery, peeked.Waiting)
        : { changedCode: await findChangedCode(task, delivery()) };
      const label = `${job.name}: job ${MessageId}`;
      if (found.problem) problems.push(`${label} ${found.problem}`);
      else if (found.changedCode) problems.push(`${label} would fail with code_changed: ${found.changedCode}`);
      for (const name of found.unreached ?? []) {
        notes.add(`Note: ${job.name}: the code does not reach the saved "${name}". If you have renamed it, it runs again.`);
      }
    }
  }
  if (unchecked > 0) notes.add(`Retrying or dead jobs with steps, not checked: ${unchecked}.`);
  const summary = [`Waiting jobs checked: ${count}, failed: ${problems.length}.`, ...notes].join("\n");
  for (const { name } of await declared.undeclared()) {
    const { waiting } = await declared.client.queue(name).details();
    if (waiting) problems.push(`${name} has ${waiting} waiting jobs, but the code does not declare it.`);
  }
  if (problems.length === 0) return summary;
  throw new FastQueueError({ code: "check_failed", detail: [summary, ...problems, advice].join("\n") });
}

async function checkWaiting(task: Task, delivery: () => Pushed, waiting: NonNullable<Peeked["Waiting"]>): Promise<Findings> {
  const wait = describeWait(waiting);
  // job.has answers as in the job's next run, when the wait has ended.
  let replay = new Replay(delivery(), wait, waiting.Name);
  let problem = await replay.run(task);
  const { changedCode } = replay;
  if (problem && replay.hasAsked) {
    // The code may skip a wait that has ended, and reach it only with the job's present records.
    replay = new Replay(delivery(), wait);
    if (!(await replay.run(task))) problem = undefined;
  }
  if (problem) return { problem: `is at ${wait}, but ${problem}`, changedCode };
  return { changedCode, unreached: replay.unreached("step", "call") };
}

/** Asks the node which jobs to replay. */
async function sampleOf(http: Http, queue: string, Size: number): Promise<Sample> {
  let sample: Sample = { MessageIds: [], Others: 0, Dead: 0 };
  do {
    const body = { Action: "SampleMessages", Size, After: sample.Next };
    const page = await http.call<Sample>({ method: "POST", path: pathOf("queue", queue), body, expect: "MessageIds", isRead: true });
    sample = { ...page, MessageIds: sample.MessageIds.concat(page.MessageIds) };
  } while (sample.Next);
  return sample;
}

function deliveryOf(job: Peeked): Pushed {
  const { MessageGroupId, MessageDeduplicationId, DeadLetterQueueSource, Waiting } = job;
  // With a void record, the handler makes its open call again, and the items are compared.
  const openCall = Waiting?.Kind === "call" && job.Steps?.findLast(({ Kind }) => Kind === "call");
  const Steps = job.Steps?.map((entry) => (entry === openCall ? { ...entry, Voided: entry.Time } : { ...entry }));
  const labels = { MessageGroupId, MessageDeduplicationId, DeadLetterQueueSource, Set: job.Set };
  const SystemAttributes = { ...labels, ApproximateReceiveCount: "1", SentTimestamp: String(Date.parse(job.Sent ?? "")) };
  return { ...job, Steps, SystemAttributes, ReceiptHandle: "", MaxAttempts: 0, Level: clusterLevel };
}

function ignoreMissing(error: unknown): undefined {
  if (!hasCode(error, "queue_not_found") && !hasCode(error, "message_not_found")) throw error;
}
