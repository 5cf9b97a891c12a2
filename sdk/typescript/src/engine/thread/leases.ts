import { killTree } from "../../children/process-tree.js";
import { describe, type Failure, toError } from "../../errors.js";
import type { Receipt } from "../../net/thread/frame.js";
import type { Writes } from "../../net/thread/writes.js";
import { logWarnings, type Warn } from "../../warnings.js";
import { OutputBuffer } from "../output.js";
import { Progress } from "../progress.js";
import {
  type Cause,
  type Cell,
  type Command,
  changeState,
  claimProcess,
  type Ending,
  leaseLost,
  type Notice,
  notBegun,
  type Output,
  type Plan,
  State,
  stateOf,
  toWall,
  type Unsaved,
  type Wait,
  withdraw,
} from "../protocol.js";
import { sameStopMs } from "../signals.js";
import {
  type Backoff,
  describeWait,
  hasOnlyResult,
  isGone,
  isRejected,
  lacksRoom,
  lateTargetMs,
  maySucceedLater,
  nextBackoff,
  obstacleOf,
  rejectionOf,
  withOverflow,
} from "./rejection.js";
import { RunClock } from "./run-clock.js";
import { type OnResult, Saves } from "./saves.js";

/** How long a job waits for its start, before it returns to the queue for other workers. */
const longestWaitMs = 800;
/** How long a job can go on after its time limit, a step's timeout, a lost lease or the drain time. */
const hangMs = 2000;
/** How long a job in a child process can react to its signal. */
const killMs = 500;
/** The same after an interruption, which leaves the job its lease. */
const interruptedKillMs = 10_000;
/** An unexpected error this close to the stop signal uses no attempt. */
const nearSignalMs = 1000;
const progressPauseMs = 1000;
/** Output gathers for this time, and until the next check. */
const outputPauseMs = 100;
const outputBytesPerSecond = 64 << 10;
/** A job is told this long before its lease expires. */
const leaseMarginMs = 150;
/** A receipt handle works until another worker has the job, so the last write is retried even after a short lease. */
const shortestRetryMs = 60_000;

const plainDelete: Ending = { action: "DeleteMessage", fields: {} };
const unused: Ending = { action: "ReturnMessage", fields: {} };
const stopped: Ending = { action: "ReturnMessage", fields: { Stopped: true } };
const overTime: Ending = {
  action: "ReturnMessage",
  fields: { Error: "time_limit: The job has reached its time limit, and has not returned." },
};

/** A job that waits or runs. Times are values of performance.now(). */
export interface Lease extends Cell {
  readonly id: number;
  readonly messageId: string;
  readonly handle: string;
  /** When the job arrived or was confirmed. */
  offered: number;
  /** When the worker asked for the latest lease. */
  leased: number;
  /** Infinity during a renewal. */
  renewAt: number;
  /** When this thread first saw that the job has begun, or 0. */
  began: number;
  reported: number;
  progress: Progress | undefined;
  /** A progress that no node has confirmed. */
  unsent: string | undefined;
  /** The latest progress that was taken from the handler. */
  ownProgress?: string;
  /** The output that no node has confirmed, and when a renewal may carry it. */
  output?: OutputBuffer;
  outputAt?: number;
  interruptedAt?: number;
  /** With a clock, this thread tells the job of its time limit. */
  clock?: RunClock;
  isLongRun?: true;
  isLost: boolean;
  lostAt?: number;
  /** The end that its steps have decided, which holds even if the handler hangs. */
  decided?: Ending;
  /** From then on, a missing target of its follow-up jobs makes the job dead. */
  targetDeadline?: number;
  /** The job has finished, and its last write is repeated until its follow-up jobs or children fit. */
  full?: Backoff & { ending: Ending };
}

interface Owner {
  notify(notice: Notice): void;
  log: Warn;
  notTaken(): void;
  settled(hasFreedSlot: boolean): void;
}

/** Keeps the jobs of one worker from their arrival until they are deleted, returned or lost. */
export class Leases {
  /** Deletes and returns without a result. */
  unsettled = 0;
  /** Finished jobs that wait for a full queue. They count as in use. */
  parked = 0;
  #lastError: string | undefined;
  readonly #plan: Plan;
  readonly #writes: Writes;
  readonly #owner: Owner;
  readonly #queueField: string;
  readonly #saves: Saves;
  readonly #jobs = new Map<number, Lease>();
  /** Lost jobs without a slot. They can still succeed, because a receipt works until another worker has the job. */
  readonly #abandoned = new Map<number, Lease>();
  /** Ends wait for the open pauses. A return that overtook one would invalidate its receipt, or be delivered again. */
  #openPauses: Promise<unknown> | undefined;
  #keptSlots = 0;
  #isStopping = false;
  #giveUpAt = Infinity;
  #signalled = Infinity;

  constructor(plan: Plan, writes: Writes, owner: Owner) {
    this.#plan = plan;
    this.#writes = writes;
    this.#owner = owner;
    this.#queueField = `"QueueName":${JSON.stringify(plan.queue)}`;
    this.#saves = new Saves({
      plan: this.#plan,
      log: (text, once) => owner.log(text, once),
      notify: (notice) => owner.notify(notice),
      holds: (job) => this.#jobs.has(job.id),
      lose: (job, why) => this.lose(job, why),
      renew: (job, fields, done) => this.#renewWith(job, fields, done),
    });
  }

  /** Jobs that wait for room, and leave their shared slots to other queues. A child process stays busy during a save. */
  get lentSlots(): number {
    return this.parked + (this.#plan.children ? 0 : this.#saves.waitingJobs);
  }

  get held(): number {
    return this.#jobs.size;
  }

  /** Jobs that have a slot or wait for one. */
  get inUse(): number {
    return this.#jobs.size + this.#keptSlots;
  }

  get begun(): number {
    return [...this.#jobs.values()].filter((job) => stateOf(job) === State.begun).length;
  }

  running(): Lease[] {
    return [...this.#jobs.values()].filter((job) => (job.began > 0 || this.#plan.batch) && !job.isLost);
  }

  add(messages: Receipt[], firstId: number, states: Int32Array, leased: number): void {
    const now = performance.now();
    const renewAt = leased + this.#plan.leaseMs / 2;
    messages.forEach(({ MessageId: messageId, ReceiptHandle: handle }, index) => {
      const id = firstId + index;
      this.#jobs.set(id, {
        id,
        messageId,
        handle,
        states,
        index,
        offered: now,
        leased,
        renewAt,
        began: 0,
        reported: 0,
        progress: undefined,
        unsent: undefined,
        isLost: false,
      });
    });
  }

  /** Makes a last attempt count. The application's thread has reserved a slot for it. */
  confirm(id: number): void {
    const job = this.#jobs.get(id);
    if (!job) return;
    this.#renew(job, {}, (failure) => {
      if (failure) {
        this.#owner.log(`job ${job.messageId} cannot begin its last attempt: ${describe(failure)}`);
        this.#returnUnused(job, State.reserved);
      } else if (changeState(job, State.reserved, State.confirmed)) {
        job.offered = performance.now();
        this.#owner.notify({ type: "confirmed", id, leased: toWall(job.leased) });
      }
    });
  }

  renewWaiting(id: number): void {
    const job = this.#jobs.get(id);
    if (!job || job.renewAt === Infinity) return;
    this.#renew(job, {}, (failure) => {
      if (failure) this.#renewed(job, failure);
      else this.#owner.notify({ type: "confirmed", id, leased: toWall(job.leased) });
    });
  }

  watchProgress(id: number, memory: SharedArrayBuffer): void {
    const job = this.#jobs.get(id);
    if (job) job.progress = new Progress(memory);
  }

  addOutput(id: number, output: Output): void {
    const job = this.#jobs.get(id) ?? this.#abandoned.get(id);
    if (!job) return;
    job.output ??= new OutputBuffer();
    if (job.output.isEmpty) job.outputAt = Math.max(job.outputAt ?? 0, performance.now() + outputPauseMs);
    job.output.add(output);
  }

  decide(id: number, ending: Ending): void {
    const job = this.#jobs.get(id);
    if (job) job.decided = ending;
  }

  /** Saves a step or its counter, which also renews the lease. A failure that comes with the stop signal is not saved. */
  save(command: Command & { type: "save" }, done: (unsaved: Unsaved | undefined) => void): void {
    const job = this.#jobs.get(command.id);
    if (!job) done(leaseLost);
    else if (command.isUnexpected) {
      this.#awaitSignal((isSpared) => (isSpared ? done("stopping") : this.save({ ...command, isUnexpected: false }, done)));
    } else {
      const { number, fields } = command;
      this.#saves.send({ job, number, write: { action: "RenewLease", fields }, done });
    }
  }

  #renewWith(job: Lease, more: object, done: OnResult): void {
    const { leaseMs } = this.#plan;
    const asked = performance.now();
    const Output = job.output?.peek();
    const fields = this.#fields(job, { VisibilityTimeout: leaseMs / 1000, ...more, Output });
    const deadline = asked + Math.max(leaseMs, shortestRetryMs);
    this.#writes.add("RenewLease", fields, deadline, (failure, warnings) => {
      if (!failure) {
        if (Output) job.output?.confirm(Output);
        job.leased = Math.max(job.leased, asked);
        job.renewAt = Math.max(job.renewAt, asked + leaseMs / 2);
      }
      done(failure, warnings);
    });
  }

  async pauseDeliveries({ id, pause }: Command & { type: "pauseDeliveries" }): Promise<void> {
    const job = this.#jobs.get(id) ?? this.#abandoned.get(id);
    if (!job) return this.#owner.log(`a job has not paused its ${pause.Scope}, because its attempt was already over`, "late pause");
    const answer = new Promise<Parameters<OnResult>>((resolve) => this.#renewWith(job, { Pause: pause }, (...all) => resolve(all)));
    const open = Promise.all([answer, this.#openPauses]).then(() => {
      if (this.#openPauses === open) this.#openPauses = undefined;
    });
    this.#openPauses = open;
    const [failure, warnings] = await answer;
    logWarnings(job.messageId, warnings, this.#owner.log);
    if (!failure) return;
    this.#owner.log(`job ${job.messageId} has not paused its ${pause.Scope}: ${toError(failure).message}`, `pause ${failure.code}`);
  }

  pauseLimit({ id, key, ms }: Command & { type: "pauseLimit" }): void {
    const job = this.#jobs.get(id);
    if (!job) return;
    const now = performance.now();
    job.clock ??= new RunClock(job.began || now);
    job.clock.pause(key, ms, now);
  }

  /** Deletes or returns a job. With keepsSlot, the application's thread waits for "release". */
  end(id: number, ending = plainDelete, keepsSlot = false): void {
    const job = this.#jobs.get(id) ?? this.#abandoned.get(id);
    if (!job) return;
    if (!this.#jobs.delete(id)) this.#abandoned.delete(id);
    this.unsettled++;
    if (keepsSlot) this.#keptSlots++;
    if (job.interruptedAt && ending.action === "ReturnMessage" && !ending.fields.Wait && !ending.fields.Restart) ending = stopped;
    if (ending.action === "ReturnMessage" && ending.isUnexpected) this.#settleFailed(job, ending, keepsSlot);
    else this.#settle(job, ending, keepsSlot);
  }

  noteSignal(): void {
    this.#signalled = Math.min(this.#signalled, performance.now());
  }

  lose(job: Lease, why: string): void {
    if (job.isLost || !this.#jobs.has(job.id)) return;
    job.isLost = true;
    withdraw(job);
    job.lostAt = performance.now();
    this.#owner.notify({ type: "tell", id: job.id, cause: "lease_lost" });
    this.#owner.log(`job ${job.messageId} has lost its lease: ${why}`);
    if (job.full) job.full.retryAt = 0;
    else if (this.#plan.children) this.#killIfDue(job, job.lostAt);
  }

  /** Unlike a lost job, this one keeps its slot and its lease until it ends, so that it cannot overlap its successor. */
  interrupt(job: Lease): void {
    if (job.interruptedAt) return;
    job.interruptedAt = performance.now();
    withdraw(job);
    this.#owner.notify({ type: "tell", id: job.id, cause: "job_stopped" });
  }

  beginNoMore(): void {
    this.#isStopping = true;
    this.check();
  }

  endDrainTime(): void {
    if (this.#giveUpAt < Infinity) return;
    this.#giveUpAt = performance.now() + (this.#plan.afterDrainMs ?? hangMs);
    this.#saves.isDrainOver = true;
    for (const id of this.#jobs.keys()) this.#owner.notify({ type: "tell", id, cause: "worker_stopping" });
  }

  forgetRunning(): void {
    this.#jobs.clear();
  }

  /** Does what is due for each job. */
  check(): void {
    const now = performance.now();
    this.#saves.check(now);
    for (const job of this.#jobs.values()) {
      const state = stateOf(job);
      if (state === State.done) this.end(job.id);
      else if (job.full) this.#checkParked(job, job.full, now);
      else if (state === State.begun) this.#checkRunning(job, now);
      else if (this.#isStopping || state === State.returned) this.#returnUnused(job, state);
      else if (this.#plan.batch) {
        if (now - job.leased >= this.#plan.leaseMs / 2) this.#returnUnused(job, state);
      } else if (now - job.offered >= (state === State.reserved ? this.#plan.leaseMs / 2 : longestWaitMs)) {
        if (this.#returnUnused(job, state)) this.#owner.notTaken();
      }
    }
  }

  /** Returns false if the application's thread has changed the state first. */
  #returnUnused(job: Lease, state: number): boolean {
    if (!changeState(job, state, State.returned)) return false;
    if (state !== State.offered) this.#owner.notify({ type: "release", id: job.id });
    this.end(job.id, notBegun);
    return true;
  }

  #checkRunning(job: Lease, now: number): void {
    job.began ||= now;
    const { longRunMs = Infinity } = this.#plan;
    if (!job.isLongRun && now - job.began > longRunMs) {
      job.isLongRun = true;
      this.#owner.log(`job ${job.messageId} has run for ${longRunMs / 60_000} minutes. If it can hang, give it a timeLimit`);
    }
    if (job.clock) this.#checkClock(job, job.clock, now);
    if (this.#plan.children) this.#killIfDue(job, now);
    // A child is dead by then, but the result of its job can be waiting for a blocked event loop.
    const isOverTime = this.#overTimeMs(job, now) >= Math.max(hangMs, this.#plan.children ? this.#plan.leaseMs : 0);
    if (job.lostAt !== undefined) {
      const losesSlot = this.#plan.keepSlot ? isOverTime || now >= this.#giveUpAt : now >= job.lostAt + hangMs;
      if (losesSlot) this.#abandon(job);
    } else if (isOverTime || now >= this.#giveUpAt) {
      if (!isOverTime) this.#owner.log(`job ${job.messageId} returns to the queue, but still runs. Let its handler use job.signal`);
      this.#owner.notify({ type: "tell", id: job.id, cause: isOverTime ? "time_limit" : "worker_stopping" });
      this.#owner.notify({ type: "release", id: job.id });
      this.end(job.id, job.decided ?? (isOverTime ? overTime : unused));
    } else if (now + leaseMarginMs >= job.leased + this.#plan.leaseMs) {
      this.lose(job, "no node has confirmed the renewal in time");
    } else {
      this.#renewIfDue(job, now);
    }
  }

  /** Negative before the time limit. */
  #overTimeMs(job: Lease, now: number): number {
    return (job.clock?.elapsedMs(now) ?? now - job.began) - this.#plan.timeLimitMs;
  }

  #checkClock(job: Lease, clock: RunClock, now: number): void {
    const { id, messageId } = job;
    if (this.#overTimeMs(job, now) >= 0) this.#owner.notify({ type: "tell", id, cause: "time_limit" });
    for (const step of clock.takeOverdue(now, hangMs)) {
      const text = "It still runs after its timeout, and the job waits for it. Let it use job.signal";
      if (this.#plan.children) this.#owner.notify({ type: "stepOverdue", id, step });
      else this.#owner.log(`job ${messageId}: step "${step}": ${text}`);
    }
  }

  #renewIfDue(job: Lease, now: number): void {
    if (job.renewAt === Infinity) return;
    const progress = now - job.reported >= progressPauseMs ? (job.progress?.take() ?? job.unsent) : undefined;
    if (progress !== undefined) [job.reported, job.unsent, job.ownProgress] = [now, progress, progress];
    const Output = now >= (job.outputAt ?? Infinity) ? job.output?.peek(outputBytesPerSecond) : undefined;
    if (Output) job.outputAt = now + Math.max(outputPauseMs, (1000 * Buffer.byteLength(Output.Text)) / outputBytesPerSecond);
    if (progress === undefined && !Output && now < job.renewAt) return;
    this.#renew(job, { Progress: progress, Output }, (failure) => this.#renewed(job, failure));
  }

  /** The application's thread reports the attempt when the child has exited. */
  #killIfDue(job: Lease, now: number): void {
    let cause: Cause;
    if (now >= (job.lostAt ?? Infinity) + killMs || now + leaseMarginMs >= job.leased + this.#plan.leaseMs) cause = "lease_lost";
    else if (this.#overTimeMs(job, now) >= killMs) cause = "time_limit";
    else if (now >= this.#giveUpAt - hangMs + killMs) cause = "worker_stopping";
    else if (now >= (job.interruptedAt ?? Infinity) + interruptedKillMs) cause = "job_stopped";
    else return;
    const pid = claimProcess(job, cause);
    if (pid) killTree(pid);
  }

  /** Keeps a job whose follow-up jobs, children or result do not fit. Only its own queue loses a slot. */
  #park(job: Lease, ending: Ending, failure: Failure, keepsSlot: boolean): void {
    const backoff = nextBackoff(job.full, ending, failure, job.targetDeadline);
    if (backoff.report !== job.full?.report) {
      const { text, progress } = describeWait(ending, failure);
      this.#owner.log(`job ${job.messageId} has ${text}`);
      // A restart would keep this text as the progress of the next run.
      const isRestart = "Restart" in ending.fields;
      if (!isRestart) [job.progress, job.unsent, job.reported] = [undefined, progress, -Infinity];
    }
    if (!job.full) {
      this.#owner.notify({ type: "parked", id: job.id });
      job.began ||= performance.now();
      this.parked++;
    }
    job.full = { ending, ...backoff };
    this.unsettled--;
    if (keepsSlot) this.#keptSlots--;
    this.#jobs.set(job.id, job);
    this.#owner.settled(true);
  }

  #checkParked(job: Lease, { ending, retryAt }: NonNullable<Lease["full"]>, now: number): void {
    if (now >= retryAt || this.#giveUpAt < Infinity) this.end(job.id, withOverflow(ending), true);
    else this.#renewIfDue(job, now);
  }

  #abandon(job: Lease): void {
    this.#jobs.delete(job.id);
    this.#abandoned.set(job.id, job);
    if (!this.#plan.batch) this.#owner.log(`job ${job.messageId} has not returned, and loses its slot. Let its handler use job.signal`);
    this.#owner.notify({ type: "release", id: job.id });
    this.#owner.settled(true);
  }

  #renew(job: Lease, news: { Progress?: string; Output?: Output }, done: (failure: Failure | undefined) => void): void {
    const { leaseMs } = this.#plan;
    const asked = performance.now();
    job.renewAt = Infinity;
    this.#writes.add("RenewLease", this.#fields(job, { VisibilityTimeout: leaseMs / 1000, ...news }), job.leased + leaseMs, (failure) => {
      if (!failure) job.leased = asked;
      if (!failure && news.Progress !== undefined) job.unsent = undefined;
      if (!failure && news.Output) job.output?.confirm(news.Output);
      job.renewAt = failure ? performance.now() + Math.min(leaseMs / 10, 1000) : asked + leaseMs / 2;
      if (failure && job.output) job.outputAt = job.renewAt;
      if (this.#jobs.has(job.id)) done(failure);
    });
  }

  #renewed(job: Lease, failure: Failure | undefined): void {
    if (!failure) return;
    if (isGone(failure)) this.lose(job, describe(failure));
    else if (!job.isLost) this.#owner.log(`the lease of job ${job.messageId} was not renewed, will try again: ${describe(failure)}`);
  }

  /** A signal for all processes can end a child before this process notices it, so the error waits. */
  #awaitSignal(then: (isSpared: boolean) => void): void {
    const failed = performance.now();
    setTimeout(() => then(Math.abs(failed - this.#signalled) <= nearSignalMs), sameStopMs);
  }

  #settleFailed(job: Lease, ending: Ending, keepsSlot: boolean): void {
    this.#awaitSignal((isSpared) => {
      if (isSpared) this.#owner.log(`job ${job.messageId} uses no attempt, because it has failed with the stop signal`);
      this.#settle(job, isSpared ? unused : ending, keepsSlot);
    });
  }

  /** A restart keeps the stored progress, so the latest one is stored first. */
  #settle(job: Lease, ending: Ending, keepsSlot: boolean): void {
    const Progress = "Restart" in ending.fields ? (job.progress?.take() ?? job.unsent) : undefined;
    if (Progress !== undefined) {
      const { leaseMs } = this.#plan;
      const fields = this.#fields(job, { VisibilityTimeout: leaseMs / 1000, Progress });
      job.progress = job.unsent = undefined; // A timer of the handler can go on reporting.
      this.#writes.add("RenewLease", fields, job.leased + leaseMs, () => this.#settle(job, ending, keepsSlot));
    } else if (this.#openPauses) void this.#openPauses.then(() => this.#writeEnding(job, ending, keepsSlot));
    else this.#writeEnding(job, ending, keepsSlot);
  }

  #writeEnding(job: Lease, ending: Ending, keepsSlot: boolean): void {
    const finish = () => {
      this.unsettled--;
      if (job.full) this.parked--;
      if (keepsSlot) {
        this.#keptSlots--;
        this.#owner.notify({ type: "release", id: job.id });
      }
      this.#owner.settled(keepsSlot);
    };
    if (ending.action === "ReturnMessage") {
      if (job.isLost) return void queueMicrotask(finish);
      if (ending.fields.Wait) ending = { ...ending, fields: { ...ending.fields, Wait: this.#waitOf(job, ending.fields.Wait) } };
      const error = ending.fields.Error;
      const isRepeat = this.#plan.batch && error === this.#lastError; // a batch logs its stack once
      if (error) this.#owner.log(`job ${job.messageId} has failed: ${isRepeat ? error.split("\n", 1)[0] : error}`);
      this.#lastError = error;
    }
    const deadline = performance.now() + Math.max(this.#plan.leaseMs, shortestRetryMs);
    const more = ending === plainDelete ? undefined : ending.fields;
    const fields = this.#fields(job, job.output ? { ...more, Output: job.output.peek() } : more);
    this.#writes.add(ending.action, fields, deadline, (failure, warnings) => {
      if (warnings) logWarnings(job.messageId, warnings, this.#owner.log);
      if (failure && isRejected(ending, failure)) {
        const next = this.#afterRejection(job, ending, failure, keepsSlot || hasOnlyResult(ending));
        return next ? this.#settle(job, next, keepsSlot) : this.#park(job, ending, failure, keepsSlot);
      }
      if (failure && !job.isLost) {
        this.#owner.log(`job ${job.messageId} was not ${ending.action === "DeleteMessage" ? "deleted" : "returned"}: ${describe(failure)}`);
      }
      finish();
    });
  }

  /** Adds the fields that depend on the worker. */
  #waitOf(job: Lease, given: Wait): Wait {
    const wait = { ...given };
    // A worker that runs until empty would exit before a postponed job is ready again.
    if (wait.Children && !this.#plan.untilEmpty) wait.Postpone = true;
    if (job.full) wait.Progress ??= ""; // replaces "waits for room"
    return wait;
  }

  /** Returns the next write of a job whose follow-up jobs or wait were rejected, or undefined if it must wait. */
  #afterRejection(job: Lease, ending: Ending, failure: Failure, canWait: boolean): Ending | undefined {
    const isDelete = ending.action === "DeleteMessage";
    const Overflow = isDelete && ending.fields.Overflow;
    job.targetDeadline ??= performance.now() + lateTargetMs;
    if (!maySucceedLater(ending, failure, job.targetDeadline)) {
      const fields = rejectionOf(ending, failure, this.#plan);
      if (fields.Dead) fields.Technical = true;
      return { action: "ReturnMessage", fields };
    }
    if (isDelete && ending.fields.Send && !Overflow) return withOverflow(ending);
    if (canWait && !job.isLost && this.#giveUpAt === Infinity) return undefined;
    const { queue } = obstacleOf(ending, failure);
    const cause = lacksRoom(failure) ? "still has no room" : "does not accept its follow-up jobs";
    this.#owner.log(`job ${job.messageId} ${isDelete ? "has finished, but " : ""}will run again, because ${queue} ${cause}`);
    return unused;
  }

  /** Receipt handles are base64, so they need no escapes. */
  #fields(job: Lease, more: object | undefined): string {
    const rest = more ? JSON.stringify(more).slice(1, -1) : "";
    return `${this.#queueField},"ReceiptHandle":"${job.handle}"${rest && `,${rest}`}`;
  }
}
