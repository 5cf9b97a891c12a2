import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { isDeepStrictEqual } from "node:util";
import { deserialize, serialize } from "node:v8";
import { clearTimeout, nextTurn, setTimeout } from "../clock.js";
import type { AppRules } from "../engine/app-rules.js";
import { type Channel, final, type Running, stoppedEnding } from "../engine/attempt.js";
import { type Call, type Cause, type Cell, type Ending, lendProcess, notBegun, type Pushed, takeBackProcess } from "../engine/protocol.js";
import { flagsOfChild } from "../engine/start-thread.js";
import { invalid } from "../errors.js";
import { GiveUp } from "../job.js";
import { reasonOf } from "../reason.js";
import type { Codec } from "../values/codec.js";
import { verdictOf } from "../verdict.js";
import {
  childVariable,
  closeLifespanMs,
  type FromChild,
  type LastWords,
  lastWordsFd,
  lifelineFd,
  type PortableError,
  retireMs,
  type Setup,
  type ToChild,
} from "./child-protocol.js";
import { killTree } from "./process-tree.js";
import { closeSpill, openSpill } from "./spill.js";

export interface Codecs {
  payload: Codec;
  result: Codec;
  app?: AppRules | undefined;
}

export interface ChildOwner {
  /** The child can run a job: its first one, or another one. */
  idle(child: Child): void;
  /** The child will be replaced after its job. */
  damaged(reason: string): void;
  /** The child has exited. The reason is undefined if the worker has caused that, or an attempt reports it. */
  gone(child: Child, reason: string | undefined): void;
}

interface Current {
  cell: Cell;
  channel: Channel;
  codecs: Codecs;
  finish(ending: Ending | undefined): void;
  told?: Cause;
  /** The steps with a timeout whose functions run. */
  timedSteps?: Set<string>;
  /** The step for which the child was killed. */
  overdueStep?: string;
  /** The end that its steps have decided, which holds even if the handler hangs. */
  decided?: Ending;
  /** The end of a handler that has returned, if its result fits the schema. It holds even if the child has exited in the meantime. */
  checked?: Promise<Ending | undefined>;
  /** What the handler has reported, while its process is being killed or after its exit. */
  reported?: { ending: Ending | undefined };
}

/** One child process, in the application's thread. The stream's thread kills it if its job goes on for too long. */
export class Child {
  readonly exited: Promise<void>;
  /** How many jobs it has begun. */
  jobs = 0;
  isReady = false;
  /** Why its modules cannot be used. */
  unusable: string | undefined;
  /** It has survived an uncaught exception, or has run out of file descriptors. */
  isDamaged = false;
  readonly #spawned = new Set<number>();
  readonly #lastWords: Buffer[] = [];
  /** The channel of the latest job of each queue. */
  readonly #channels: Channel[] = [];
  readonly #spill: number | undefined;
  readonly #process: ChildProcess;
  readonly #owner: ChildOwner;
  readonly #exitMs: number;
  #current: Current | undefined;
  #timer: NodeJS.Timeout;
  #uncaught: string | undefined;
  /** It has got a last attempt, and has not said yet that it begins. */
  #owesBegin = false;
  #isDismissed = false;
  #hasExited = false;

  constructor(setup: Setup, importMs: number, owner: ChildOwner) {
    this.#owner = owner;
    this.#exitMs = setup.lifespan ? closeLifespanMs : 2 * retireMs;
    const { execArgv, NODE_OPTIONS } = flagsOfChild();
    const entry = fileURLToPath(new URL("../children/child/main.js", import.meta.url));
    this.#spill = openSpill();
    try {
      this.#process = spawn(process.execPath, [...execArgv, entry, JSON.stringify(setup)], {
        env: { ...process.env, NODE_OPTIONS, [childVariable]: "1" },
        stdio: ["ignore", "inherit", "inherit", "ipc", "pipe", "pipe", this.#spill ?? "pipe"],
        serialization: "advanced",
        detached: true, // a process group of its own, which Ctrl-C does not reach
        windowsHide: true,
      });
    } catch (error) {
      closeSpill(this.#spill);
      throw error;
    }
    this.#timer = setTimeout(() => {
      const advice = `Remove what blocks at its top level${setup.lifespan ? " or in the lifespan" : ""}, or raise importTimeout.`;
      this.#reject(`The module ${modulesOf(setup)} was not imported within ${importMs / 1000} s. ${advice}`);
    }, importMs);
    this.exited = new Promise((resolve) => {
      const onEnd = (describe: () => string) => resolve(this.#onExit(describe));
      this.#process.on("exit", (code, signal) => onEnd(() => describeExit(code, signal, this.#uncaught)));
      this.#process.on("error", (error) => this.#process.pid ?? onEnd(() => `has not started: ${error.message}`));
    });
    this.#process.on("message", (message: FromChild | null) => this.#handle(message));
    const lastWords = this.#process.stdio?.at(lastWordsFd);
    lastWords?.on("data", (chunk: Buffer) => this.#lastWords.push(chunk)).on("error", () => {});
    const input = this.#process.stdio?.[lifelineFd] as Readable | undefined;
    if (!input) return;
    const lines = createInterface({ input }).on("error", () => {});
    lines.on("line", (line) => this.#onProgress(line));
  }

  /** queue is an index into the queues of the setup. */
  attempt(queue: number, codecs: Codecs, message: Pushed, cell: Cell, channel: Channel): Running {
    let current: Current;
    this.#channels[queue] = channel;
    return {
      hasReturned: false,
      run: () =>
        new Promise((finish) => {
          current = this.#current = { cell, channel, codecs, finish };
          this.#owesBegin = Boolean(message.Confirm);
          lendProcess(cell, this.#process.pid as number);
          this.#send({ fastqueue: "run", number: ++this.jobs, queue, message });
        }),
      killStep: async (step) => {
        await nextTurn();
        await nextTurn(); // if this thread was blocked, the end of the step can still be in the pipe
        if (this.#current !== current || !current.timedSteps?.has(step)) return;
        current.overdueStep ??= step;
        this.#kill();
      },
      tell: (cause) => {
        if (this.#current !== current) return;
        current.told ??= cause;
        this.#send({ fastqueue: "tell", cause });
      },
    };
  }

  /** Lets an idle child clean up and exit. Any other one is killed. */
  dismiss(): void {
    if (this.#isDismissed || this.#hasExited) return;
    this.#isDismissed = true;
    clearTimeout(this.#timer);
    if (this.isReady && !this.#current && this.#process.connected) {
      this.#process.disconnect();
      this.#timer = setTimeout(() => this.#kill(), this.#exitMs);
    } else this.#kill();
  }

  #kill(): void {
    if (this.#process.pid && !this.#hasExited) killTree(this.#process.pid);
  }

  #reject(detail: string): void {
    this.unusable ??= detail;
    this.#kill();
  }

  #send(message: ToChild): void {
    this.#process.send(message, (error) => error && !this.#isDismissed && this.#kill());
  }

  #handle(message: FromChild | null): void {
    if (message?.fastqueue === "begins") this.#owesBegin = false;
    if (message?.fastqueue === "log") this.#channels[message.queue]?.(message.call);
    if (message?.fastqueue === "spawned") this.#spawned.add(message.pid);
    if (message?.fastqueue === "reaped") this.#spawned.delete(message.pid);
    if (message?.fastqueue === "uncaught") this.#uncaught = message.reason;
    if (this.#hasExited) {
      if (message?.fastqueue === "end" && this.#current) this.#current.reported = { ending: message.ending };
      if (message?.fastqueue === "call" && ["decided", "checkResult", "pauseDeliveries", "output"].includes(message.call.type))
        this.#serve(message.call).catch(() => {});
      return;
    }
    switch (message?.fastqueue) {
      case "ready":
        if (this.unusable || this.#isDismissed) return;
        clearTimeout(this.#timer);
        this.isReady = true;
        this.#owner.idle(this);
        break;
      case "unusable":
        this.#reject(message.detail);
        break;
      case "leftover":
        if (!this.isDamaged) this.#owner.damaged(message.reason);
        this.isDamaged = true;
        break;
      case "call":
        this.#serve(message.call).then(
          (value) => this.#send({ fastqueue: "response", id: message.id, value }),
          (error) => this.#send({ fastqueue: "response", id: message.id, thrown: portable(error) }),
        );
        break;
      case "end":
        if (message.progress !== undefined) this.#current?.channel({ type: "progress", text: message.progress });
        this.#onEnd(message.ending, message.wouldOverlap);
    }
  }

  async #serve(call: Call): Promise<unknown> {
    if (!this.#current) return undefined;
    const { payload, result } = this.#current.codecs;
    if (call.type === "decode") return checkCopy(await payload.decode(call.text, call.types));
    if (call.type === "encode") return payload.encode(payload.withoutSchema().decode(call.text, call.types));
    if (call.type === "decided") this.#current.decided = call.ending;
    if (call.type === "stepTimeout") {
      this.#current.timedSteps ??= new Set();
      if (call.ms === undefined) this.#current.timedSteps.delete(call.step);
      else this.#current.timedSteps.add(call.step);
    }
    if (call.type !== "checkResult") return this.#current.channel(call);
    const { ending, types, isMissing } = call;
    const check = async () => {
      const { text } = await result.encode(isMissing ? undefined : result.withoutSchema().decode(ending.fields.Result as string, types));
      return { ...ending, fields: { ...ending.fields, Result: text } };
    };
    const checked = check();
    this.#current.checked = checked.catch(() => undefined);
    return checked;
  }

  #readLastWords(text: string): void {
    try {
      const { number, message }: LastWords = JSON.parse(text);
      if (number === this.jobs) this.#handle(message);
    } catch {
      // The child had none, or was killed within them.
    }
  }

  #onProgress(line: string): void {
    try {
      const [number, text] = JSON.parse(line);
      if (number === this.jobs) this.#current?.channel({ type: "progress", text });
    } catch {
      // The child was killed within a line.
    }
  }

  /** A job that was told to end may have left timers or processes behind, so its child is not used again. */
  #onEnd(ending: Ending | undefined, wouldOverlap: boolean): void {
    const current = this.#current;
    if (!current) return;
    const killedFor = takeBackProcess(current.cell);
    if (killedFor || current.told || current.overdueStep || this.unusable) {
      current.reported = { ending };
      this.#kill();
    } else if (wouldOverlap) {
      current.reported = { ending };
      if (this.#process.connected) this.#process.disconnect(); // it can still export its spans and errors
      this.#timer = setTimeout(() => this.#kill(), retireMs / 2);
    } else {
      this.#current = undefined;
      this.#owner.idle(this);
      current.finish(ending);
    }
  }

  async #onExit(describe: () => string): Promise<void> {
    this.#kill(); // what the child has started
    this.#hasExited = true;
    clearTimeout(this.#timer);
    this.#process.stdio?.[lifelineFd]?.destroy();
    const current = this.#current;
    this.#owner.gone(this, current || this.#isDismissed ? undefined : describe());
    const cause = current && (takeBackProcess(current.cell) ?? current.told ?? (this.unusable ? "worker_stopping" : undefined));
    await nextTurn();
    await nextTurn(); // the exit can overtake the last message, and only this turn is sure to come after a poll
    const how = describe();
    const reason = reasonOf(`process_died: The child process ${how}`);
    if (this.#process.signalCode || this.isDamaged) for (const pid of this.#spawned) killTree(pid); // otherwise the child has done it
    this.#process.stdio?.at(lastWordsFd)?.destroy();
    const spilled = closeSpill(this.#spill);
    if (!current) return;
    if (!current.reported) this.#readLastWords(spilled);
    if (!current.reported) this.#readLastWords(Buffer.concat(this.#lastWords).toString());
    this.#current = undefined;
    const decided = (await current.checked) ?? current.decided;
    if (decided && !current.reported && !cause && !current.overdueStep)
      current.channel({ type: "log", text: `after the end of its job, a child process ${how}` });
    if (this.#owesBegin) current.finish(notBegun);
    else if (current.reported) current.finish(current.reported.ending);
    else if (decided) current.finish(decided);
    else if (current.overdueStep) current.finish(overdueEnding(current.overdueStep));
    else if (cause) current.finish(stoppedEnding(cause));
    else current.finish({ action: "ReturnMessage", fields: { Error: reason }, isUnexpected: true });
  }
}

export function modulesOf({ queues }: Setup): string {
  return [...new Set(queues.map(({ module }) => module))].join(" or ");
}

/** Tries knows a try that was cut off by the words "time limit". */
function overdueEnding(step: string): Ending {
  const text = `time_limit: step "${step}" has not ended at its timeout, the time limit of a try.`;
  return { action: "ReturnMessage", fields: { Error: `${text} Its child process was killed.` } };
}

function describeExit(code: number | null, signal: string | null, uncaught: string | undefined): string {
  if (uncaught) return `had an uncaught exception: ${uncaught}`;
  if (signal === "SIGKILL") return "was killed by SIGKILL, perhaps because the machine or container ran out of memory.";
  if (signal === "SIGABRT") return "was aborted by SIGABRT, perhaps because its heap ran out of memory. See its standard error.";
  return signal ? `was killed by ${signal}.` : `has exited with code ${code}.`;
}

/** Returns what the child must throw, so that the attempt ends as it would with this error. */
function portable(error: unknown): PortableError {
  const verdict = verdictOf(final(error));
  if (!verdict) return reasonOf(error);
  if (verdict instanceof GiveUp) return { name: "GiveUp", reason: reasonOf(verdict.reason) };
  return { name: "RetryAfter", seconds: verdict.seconds, reason: verdict.reason && reasonOf(verdict.reason) };
}

/** A copy of an instance would silently lack its methods. */
function checkCopy(data: unknown): unknown {
  try {
    if (isDeepStrictEqual(deserialize(serialize(data)), data)) return data;
  } catch (error) {
    if (verdictOf(error)) throw error; // of a number that JavaScript would change
  }
  const advice = 'Export the queue from the module of the handler as "queue", so that the child applies the schema itself.';
  throw reasonOf(invalid(`The schema returns an instance of a class or a function, which cannot reach a child process. ${advice}`));
}
