import { describe, type Failure, isTemporary, nameQueue } from "../../errors.js";
import { backoff } from "../../net/response.js";
import type { FrameText, Receipt } from "../../net/thread/frame.js";
import type { Subscriber } from "../../net/thread/link.js";
import type { Member, Stream } from "../../net/thread/stream.js";
import { type Command, type Notice, type Plan, toWall } from "../protocol.js";
import { Leases } from "./leases.js";
import type { Pool, Sharer } from "./pool.js";
import { workerName } from "./worker-name.js";

/** How often the times of all jobs are checked. It replaces timers for each job. */
export const tickMs = 100;
/** A worker fetches the jobs that it can begin within this time. */
const aheadMs = 100;
const maxAhead = 1000;
/** A queue with shared slots fetches ahead only if this many of its jobs end within a tick. */
const leastFlow = 10;
/** How long a worker that stops waits for the jobs that are on their way, to return them. */
const unsubscribeMs = 2000;
const idleHeartbeatSeconds = 20;

let nextJobId = 1;

/** One queue of a worker, in the stream's thread. It subscribes, sets the credit and stops. */
export class Consumer implements Member, Subscriber, Sharer {
  readonly #id: number;
  readonly #plan: Plan;
  readonly #stream: Stream;
  readonly #notify: (notice: Notice) => void;
  readonly #leases: Leases;
  readonly #pool: Pool | undefined;
  /** The concurrency without the child processes that are starting. For batches, the credit of "fill". */
  #capacity: number;
  #arrived = 0;
  #subscription = 0;
  #subscribeAt = 0;
  #failures = 0;
  #jobMs = 0;
  #endedNow = 0;
  #endedBefore = 0;
  #isPaused = false;
  #second = 0;
  #heartbeatSecond = Math.floor(Date.now() / 1000);
  #stop: { at: number; drainUntil: number; writeUntil: number } | undefined;
  #failure: Failure | undefined;
  #hasEnded = false;

  constructor(id: number, plan: Plan, stream: Stream, pool: Pool | undefined, notify: (notice: Notice) => void) {
    this.#id = id;
    this.#plan = plan;
    this.#stream = stream;
    this.#notify = notify;
    this.#pool = pool;
    this.#capacity = plan.batch?.slots ?? plan.concurrency;
    pool?.join(this);
    this.#leases = new Leases(plan, stream.writes, {
      notify,
      log: (text, once) => this.log(text, once),
      notTaken: () => this.#pause(),
      settled: (hasFreedSlot) => {
        if (hasFreedSlot) stream.link?.flushSoon();
        pool?.changed();
        this.#endIfIdle();
      },
    });
  }

  handle(command: Exclude<Command, { type: "start" | "exit" }>): void {
    switch (command.type) {
      case "done":
        for (const id of command.ids) this.#leases.end(id);
        this.#count(command.ids.length, command.jobMs);
        break;
      case "end":
        this.#leases.end(command.id, command.ending, command.keepsSlot);
        this.#count(1, command.jobMs);
        break;
      case "late":
        this.#leases.end(command.id, command.ending);
        break;
      case "confirm":
        this.#leases.confirm(command.id);
        break;
      case "save":
        this.#leases.save(command, (unsaved) => this.#notify({ type: "saved", number: command.number, unsaved }));
        break;
      case "decided":
        this.#leases.decide(command.id, command.ending);
        break;
      case "pauseLimit":
        this.#leases.pauseLimit(command);
        break;
      case "pauseDeliveries":
        void this.#leases.pauseDeliveries(command).then(() => this.#notify({ ...command, type: "pauseAnswered" }));
        break;
      case "postpone":
        this.#leases.end(command.id, { action: "ReturnMessage", fields: { DelaySeconds: command.seconds, NotBegun: true } });
        break;
      case "log":
        this.log(command.text, command.once);
        break;
      case "progress":
        this.#leases.watchProgress(command.id, command.memory);
        break;
      case "output":
        this.#leases.addOutput(command.id, command.output);
        break;
      case "capacity":
        this.#capacity = command.slots;
        break;
      case "fill":
        this.#capacity = command.credit;
        for (const id of command.renew) this.#leases.renewWaiting(id);
        break;
      case "resume":
        this.#isPaused = false;
        break;
      case "stop":
        if (command.isSignal) this.#leases.noteSignal();
        if (!this.#stop && this.#leases.begun > 0) {
          this.log(`stopping: waiting up to ${command.drainMs / 1000} s for ${this.#leases.begun} jobs`);
        }
        this.#beginStop(command.drainMs);
    }
    this.#pool?.changed();
    this.flush();
  }

  get held(): number {
    return this.#leases.inUse - this.#leases.lentSlots;
  }

  get room(): number {
    const free = this.#capacity - this.#leases.inUse;
    return this.#isPaused || this.#stop || !this.#subscription ? Math.min(free, 0) : free;
  }

  get flow(): number {
    return this.#jobMs <= aheadMs && Math.max(this.#endedNow, this.#endedBefore) >= leastFlow ? this.pace : 0;
  }

  flush(): void {
    this.#stream.link?.flushSoon();
  }

  tick(): void {
    this.#pool?.changed();
    this.#endedBefore = this.#endedNow;
    this.#endedNow = 0;
    if (this.#endedBefore === 0) this.#stream.link?.flushSoon(); // Ahead may have fallen
    if (this.#stop && performance.now() >= this.#stop.drainUntil) this.#leases.endDrainTime();
    this.#leases.check();
    this.connected();
    this.#heartbeat();
    this.#endIfIdle();
  }

  /** The process is about to exit, so no job will end. */
  abandon(): void {
    this.#beginStop(Infinity);
    this.#leases.forgetRunning();
    this.#endIfIdle();
  }

  connected(): void {
    const { link } = this.#stream;
    if (this.#subscription || this.#stop || !link?.isUsable || performance.now() < this.#subscribeAt) return;
    const { queue, concurrency, leaseMs } = this.#plan;
    const sharing = this.#pool?.sharing;
    const slots = { Slots: this.#plan.batch?.slots ?? concurrency, Pool: sharing && String(sharing.id), PoolSlots: sharing?.slots };
    const fields = { QueueName: queue, Worker: workerName(), ...slots, VisibilityTimeout: leaseMs / 1000 };
    this.#subscription = link.subscribe({ ...fields, Steps: true, Patient: true }, this);
    this.#notify({ type: "subscribed", worker: this.#id });
    this.#pool?.changed();
  }

  fail(failure: Failure): void {
    if (!this.#stop) this.#failure = { ...nameQueue(failure, this.#plan.queue), outcome: "not_applied" };
    this.#beginStop(this.#plan.drainMs);
  }

  log(text: string, once?: string, isRepeat = false): void {
    this.#notify({ type: "log", worker: this.#id, text, once, isRepeat });
  }

  demand(): [number, number] {
    if (this.#pool) return this.#pool.demand(this);
    const free = this.#capacity - (this.#plan.batch ? this.#arrived : this.#leases.inUse);
    return [this.#isPaused || this.#stop ? Math.min(free, 0) : free, this.pace];
  }

  /** It also depends on the jobs that have just ended, because those that compute share one thread and not all slots. */
  get pace(): number {
    if (this.#isPaused || this.#stop || this.#plan.batch || this.#leases.lentSlots > 0) return 0;
    const bySlots = Math.floor((this.#capacity * aheadMs) / Math.max(this.#jobMs, 0.001));
    return Math.min(bySlots, Math.max(this.#endedNow, this.#endedBefore), maxAhead);
  }

  deliver(messages: Receipt[], { frame, bodies }: FrameText, leased: number): void {
    const states = new Int32Array(new SharedArrayBuffer((this.#plan.children ? 8 : 4) * messages.length));
    const firstId = nextJobId;
    nextJobId += messages.length;
    this.#arrived += messages.length;
    this.#failures = 0;
    this.#leases.add(messages, firstId, states, leased);
    this.#pool?.delivered(this, messages.length);
    // These jobs will return. The next subscription corrects the clock of the link if it is wrong.
    if (performance.now() - leased > this.#plan.leaseMs / 2) this.#stream.link?.unsubscribe(this.#subscription);
    if (this.#stop) this.#leases.check();
    else this.#notify({ type: "jobs", worker: this.#id, firstId, frame, bodies, states, leased: toWall(leased) });
  }

  unsubscribed(failure: Failure | undefined): void {
    this.#subscription = 0;
    this.#pool?.changed();
    if (failure && !isTemporary(failure) && failure.status !== 409) this.fail(failure);
    else if (failure && failure.code !== "move") {
      this.log(`no jobs, will try again: ${describe({ ...failure, outcome: undefined })}`);
      this.#subscribeAt = performance.now() + backoff(this.#failures++, failure);
    }
    this.#endIfIdle();
  }

  #count(ended: number, jobMs: number): void {
    this.#endedNow += ended;
    this.#jobMs = jobMs;
  }

  /** Jobs were not taken in time, so no more are fetched until the application's thread responds. */
  #pause(): void {
    if (!this.#isPaused) this.#notify({ type: "paused", worker: this.#id });
    this.#isPaused = true;
  }

  /** Heartbeats go out at the start of a second, because a node needs less CPU time for those that come together. */
  #heartbeat(): void {
    const second = Math.floor(Date.now() / 1000);
    const { link } = this.#stream;
    if (second === this.#second || !link?.isUsable) return;
    this.#second = second;
    const running = this.#leases.running();
    if (running.length === 0 && Math.abs(second - this.#heartbeatSecond) < idleHeartbeatSeconds) return;
    this.#heartbeatSecond = second;
    do {
      const jobs = running.splice(0, 1000);
      const handles = jobs.map((job) => job.handle);
      const Worker = jobs.length > 0 ? workerName() : undefined;
      link.heartbeat({ QueueName: this.#plan.queue, ReceiptHandles: handles, Worker }, ({ Lost = [], Interrupt = [] }, failure) => {
        const isGone = failure?.code === "queue_not_found";
        for (const job of isGone ? jobs : Lost.map((i) => jobs[i])) {
          if (job) this.#leases.lose(job, "it was cancelled, or another worker has it");
        }
        for (const job of Interrupt.map((i) => jobs[i])) if (job) this.#leases.interrupt(job);
        if (failure && (isGone || failure.code === "forbidden")) this.fail(failure);
      });
    } while (running.length > 0);
  }

  #beginStop(drainMs: number): void {
    const now = performance.now();
    if (!this.#stop) this.#stream.link?.unsubscribe(this.#subscription);
    this.#stop ??= { at: now, drainUntil: Infinity, writeUntil: Infinity };
    this.#stop.drainUntil = Math.min(this.#stop.drainUntil, now + drainMs);
    this.#leases.beginNoMore();
    this.#endIfIdle();
  }

  #endIfIdle(): void {
    const stop = this.#stop;
    if (!stop || this.#hasEnded) return;
    if (this.#leases.held > 0) {
      stop.writeUntil = Infinity; // a job that waits for a full queue is held again after each delete
      return;
    }
    const now = performance.now();
    const { unsettled } = this.#leases;
    stop.writeUntil = Math.min(stop.writeUntil, now + this.#stream.settings.timeoutMs);
    if ((this.#subscription && now < stop.at + unsubscribeMs) || (unsettled > 0 && now < stop.writeUntil)) return;
    if (unsettled > 0) this.log(`no node has confirmed the end of ${unsettled} jobs, which can run again when their leases expire`);
    this.#hasEnded = true;
    this.#stream.leave(this);
    this.#pool?.leave(this);
    this.#notify({ type: "ended", worker: this.#id, failure: this.#failure });
  }
}
