// Replays one job for app.check.

import { isDeepStrictEqual } from "node:util";
import { clearTimeout, nextTurn, performance, setTimeout } from "../clock.js";
import { Attempt, type Task } from "../engine/attempt.js";
import { toOutgoing } from "../outgoing.js";
import type { Pushed, Wait } from "../run-protocol.js";
import { CodeGuard } from "../steps/code-guard.js";
import type { Observer } from "../steps/flow.js";
import type { Marks } from "../steps/rollback.js";
import type { WireEntry } from "../steps/step-entry.js";
import type { Codec } from "../values/codec.js";
import { untyped } from "../values/json.js";
import { isSameValue } from "../values/types.js";

const replayMs = 30_000;
/** Once a branch is parked, how long the others may stay silent before the job fails or gets a note. */
const quietMs = { failure: 1000, note: 100 };
/** How long a replay may last while it waits for a slow branch. */
const maxHoldMs = 60_000;

/** Ends a replay that has become silent, but not while a worker would still wait for its other branches. */
class ReplayTimer {
  readonly ended: Promise<void>;
  readonly #remainingHoldMs: () => number;
  readonly #deadline = performance.now() + maxHoldMs;
  #timer: NodeJS.Timeout | undefined;
  #resolve: (() => void) | undefined;

  constructor(remainingHoldMs: () => number) {
    this.#remainingHoldMs = remainingHoldMs;
    this.ended = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.endIn(replayMs);
  }

  /** Replaces the time that was set before. */
  endIn(ms: number): void {
    clearTimeout(this.#timer);
    if (!this.#resolve) return;
    this.#timer = setTimeout(() => {
      const holdMs = Math.min(this.#remainingHoldMs(), this.#deadline - performance.now());
      if (holdMs > 0) this.endIn(Math.min(holdMs, quietMs.failure));
      else this.end();
    }, ms);
  }

  readonly end = (): void => {
    clearTimeout(this.#timer);
    this.#resolve?.();
    this.#resolve = undefined;
  };
}

/** Returns why a job that is at no wait would fail with code_changed. The replay ends at the newest record, because no run has gone further. */
export async function findChangedCode(task: Task, message: Pushed): Promise<string | undefined> {
  if (!new CodeGuard(message, { queue: task.queue, attempt: 1 }, 0).isBehind) return undefined;
  const timer: ReplayTimer = new ReplayTimer(() => attempt.flow?.remainingHoldMs ?? 0);
  const finishIn = (ms: number): Promise<never> => {
    timer.endIn(ms);
    return new Promise(() => {});
  };
  const observer: Observer = {
    reach: () => {},
    changed: () => {},
    expects: () => false,
    park: () => finishIn(attempt.flow?.isBehind ? quietMs.failure : 0),
    replay: () => (attempt.flow?.isBehind ? undefined : finishIn(0)),
  };
  const attempt: Attempt = new Attempt({ ...task, observer }, message, () => {});
  void attempt.run().then(timer.end);
  await timer.ended;
  return attempt.flow?.changedCode;
}

export class Replay implements Observer {
  /** After `run`, why the job would fail with code_changed. */
  changedCode: string | undefined;
  /** The handler has asked job.has for the expected name. */
  hasAsked = false;
  readonly #expected: string | undefined;
  readonly #message: Pushed;
  readonly #wait: string;
  readonly #records: WireEntry[];
  readonly #reached = new Map<string, Marks | undefined>();
  #isAtWait = false;
  /** What the code does instead of reaching the wait. */
  #instead: string | undefined;
  /** Fails even a job that reaches its wait. */
  #problem: string | undefined;
  #onProgress = (): void => {};

  /** job.has is also true for the expected name. */
  constructor(message: Pushed, wait: string, expected?: string) {
    this.#expected = expected;
    this.#message = message;
    this.#wait = wait;
    const isDeadLetter = message.SystemAttributes.DeadLetterQueueSource; // has the records of another handler
    this.#records = isDeadLetter ? [] : (message.Steps ?? []).filter(({ Voided }) => !Voided);
  }

  reach(name: string, marks: Marks | undefined): void {
    this.#reached.set(name, marks);
    this.#onProgress();
  }

  expects(name: string): boolean {
    this.hasAsked ||= name === this.#expected;
    return name === this.#expected;
  }

  changed(text: string): void {
    this.#problem ??= `the code changes ${text}`;
  }

  park(at: Wait | string): Promise<never> {
    if (typeof at === "string") this.#instead ??= `the code first runs the unsaved step "${at}".`;
    else if (describeWait(at) === this.#wait) this.#isAtWait = true;
    else this.#instead ??= `the code reaches ${describeWait(at)}.`;
    this.#onProgress();
    return new Promise(() => {});
  }

  /** Returns the names of the records of these kinds whose step or call the code has not asked for. */
  unreached(...kinds: WireEntry["Kind"][]): string[] {
    return this.#records.filter(({ Kind, Name }) => kinds.includes(Kind) && !this.#reached.has(Name)).map(({ Name }) => Name);
  }

  /** Returns why the job fails the check, if it does. */
  async run(task: Task): Promise<string | undefined> {
    const attempt = new Attempt({ ...task, observer: this }, this.#message, () => {});
    const timer = new ReplayTimer(() => attempt.flow?.remainingHoldMs ?? 0);
    this.#onProgress = () => {
      if (!this.#isAtWait && !this.#instead) return;
      if (!this.#isAtWait || this.#lost || attempt.flow?.changedCode) timer.endIn(quietMs.failure);
      else if (this.unreached("step", "call").length > 0) timer.endIn(quietMs.note);
      else void nextTurn().then(timer.end);
    };
    void this.#runHandler(attempt).then(timer.end);
    await timer.ended;
    this.changedCode = attempt.flow?.changedCode;
    if (this.#problem) return this.#problem;
    if (this.#isAtWait) return this.#lost ?? this.#changedPayload();
    if (this.#instead) return this.#instead;
    attempt.tell("time_limit");
    return `the code has not reached a wait within ${replayMs / 1000} seconds.`;
  }

  async #runHandler(attempt: Attempt): Promise<void> {
    const ending = await attempt.run();
    if (ending?.action !== "ReturnMessage") {
      this.#instead ??= "the code finishes the job.";
      return;
    }
    const reason = ending.fields.Error;
    const text = reason ? `the code fails: ${reason}` : "the code restarts, snoozes or cancels the job.";
    this.#instead ??= text;
    if (reason?.startsWith("invalid_step")) this.#problem ??= text;
  }

  get #lost(): string | undefined {
    const [name] = this.unreached("compensation", "commit");
    return name && `the code does not reach "${name}", which was saved with onRollback or commit.`;
  }

  async #changedPayload(): Promise<string | undefined> {
    for (const { Kind, Name, Value = "" } of this.#records) {
      const marks = this.#reached.get(Name);
      if (Kind !== "compensation" || !marks?.target) continue;
      const job = await toOutgoing(marks.target, marks.data, {}, true).catch(() => undefined);
      if (job && (await meansTheSame(marks.target.payload, job.MessageBody, Value))) continue;
      return `the code gives onRollback of "${Name}" ${job ? "another" : "an invalid"} payload. A rollback would send the saved one.`;
    }
  }
}

/** A new field with a default changes the text, but not what the compensation reads. */
async function meansTheSame(codec: Codec, text: string, saved: string): Promise<boolean> {
  try {
    return isDeepStrictEqual(untyped(text), untyped(saved)) || isSameValue(await codec.decode(text), await codec.decode(saved));
  } catch {
    return false;
  }
}

export function describeWait({ Kind, Name, OtherNames = [] }: Pick<Wait, "Kind" | "Name" | "OtherNames">): string {
  const noun = { sleep: "wait", signal: "wait for", call: "call" }[Kind];
  return `the ${noun} "${[Name, ...OtherNames].sort().join('" or "')}"`;
}
