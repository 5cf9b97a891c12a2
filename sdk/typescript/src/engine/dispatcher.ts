import type { Children } from "../children/children.js";
import { clearTimeout, nextTurn, performance, setTimeout } from "../clock.js";
import { needsClaim } from "./app-rules.js";
import { Attempt, type Channel, type Running, type Task } from "./attempt.js";
import { BatchCall, type BatchHandler } from "./batch-call.js";
import { Batcher } from "./batcher.js";
import { Gate } from "./gate.js";
import type { PauseLog } from "./pause-log.js";
import { Progress } from "./progress.js";
import {
  type Call,
  type Cause,
  type Cell,
  type Command,
  changeState,
  type Ending,
  fromWall,
  leaseLost,
  type Notice,
  type Pause,
  type PauseKey,
  type Plan,
  type Pushed,
  type Sharing,
  State,
  type Unsaved,
  withdraw,
} from "./protocol.js";

/** Jobs that never wait give the event loop a turn after this time, for the application's timers, sockets and signals. */
const longestRunMs = 4;
/** The microtasks that a job gets before the next one begins: for its handler, and for its result and follow-up jobs. */
const handlerMicrotasks = 10;
const endingMicrotasks = 200;

/** The slots of a Worker. A job that has finished and waits for a full queue keeps only the slot of its own queue. */
export interface SharedSlots extends Sharing {
  inUse: number;
  runners: Runner[];
}

/** One queue of a worker, in the application's thread. */
export class Runner {
  /** Jobs without a slot, in their order, from the index `next`. */
  waiting: Offer[] = [];
  next = 0;
  slotsInUse = 0;
  /** How many jobs have begun. */
  begun = 0;
  children: Children | undefined;
  /** Its index among the queues of these children. */
  childQueue = 0;
  batcher: Batcher | undefined;
  logPause: PauseLog | undefined;
  /** Jobs with the state "done" that the other thread has not been told of. */
  done: number[] = [];
  /** The moving average of the time of a job. */
  jobMs = 0;
  isStopping = false;
  /** The other thread fetches nothing until it gets "resume". */
  isPaused = false;
  /** The pauses of handlers that no node has answered yet, by number. Each withdraws a job that it affects. */
  readonly openPauses = new Map<number, (offer: Offer) => void>();

  constructor(
    readonly id: number,
    readonly task: Task,
    readonly plan: Plan,
    readonly shared: SharedSlots | undefined,
  ) {}

  get hasFreeSlot(): boolean {
    if (this.shared && this.shared.inUse >= this.shared.slots) return false;
    return this.slotsInUse < this.capacity && this.canBegin;
  }

  /** Its slots, without those whose child processes are starting. */
  get capacity(): number {
    return Math.min(this.children?.usable ?? Infinity, this.plan.concurrency);
  }

  get canBegin(): boolean {
    return !this.children || this.children.hasIdle;
  }
}

export interface Offer extends Cell {
  readonly id: number;
  readonly runner: Runner;
  readonly message: Pushed;
  readonly arrived: number;
  /** After a suspension of the process, this thread can see an old job before the other one has returned it. */
  beginBy: number;
  isActive: boolean;
  /** Only while it runs. */
  attempt: Running | undefined;
  /** It has finished, and waits until its follow-up jobs or children fit. */
  isParked?: boolean;
  /** It waits for room, and the other queues of its Worker can use its shared slot to make some. */
  hasLentSlot?: boolean;
  /** Its end must be a message, because the state "done" could overtake its output. */
  hasOutput?: boolean;
  timer: NodeJS.Timeout | undefined;
}

interface Save {
  readonly offer: Offer;
  hasWaited?: boolean;
  resolve(unsaved: Unsaved | undefined): void;
}

/** Gives slots to the jobs of all workers of the process, and begins them. */
export class Dispatcher {
  readonly #post: (command: Command) => void;
  readonly #runners: Runner[] = [];
  readonly #withSlot = new Map<number, Offer>();
  readonly #confirmed: Offer[] = [];
  /** The steps that wait for the other thread, by number. */
  readonly #saves = new Map<number, Save>();
  /** The results of the saves whose jobs need their shared slots back, by number. */
  readonly #heldResults = new Map<number, Unsaved | undefined>();
  readonly #gate = new Gate<Offer>({
    oldest: () => {
      let oldest = Infinity;
      for (const { isActive, beginBy, runner } of this.#withSlot.values()) {
        if (isActive) oldest = Math.min(oldest, beginBy - runner.plan.leaseMs / 2);
      }
      return oldest;
    },
    admit: (offer) => this.#confirm(offer),
    postpone: (offer, seconds) => {
      this.#post({ type: "postpone", worker: offer.runner.id, id: offer.id, seconds });
      this.#freeSlot(offer);
    },
    explain: ({ runner, message }, effect) => {
      const when = message.Confirm ? " in its last attempt" : "";
      const text = `job ${message.MessageId} must run alone${when}, because an earlier lease has expired. ${effect}`;
      this.#post({ type: "log", worker: runner.id, text });
    },
    resume: () => {
      this.resume();
      this.wake();
    },
  });
  #lastSave = 0;
  #lastPause = 0;
  #turn = 0;
  #yielded = 0;
  #isDispatching = false;
  #willReport = false;

  constructor(post: (command: Command) => void) {
    this.#post = post;
  }

  add(runner: Runner): void {
    this.#runners.push(runner);
    if (!runner.plan.batch) return;
    runner.batcher = new Batcher(runner, runner.plan.batch, {
      post: this.#post,
      isGateClosed: () => this.#gate.isClosed,
      hasSlot: (offer) => this.#withSlot.has(offer.id),
      admit: (offer) => {
        this.#giveSlot(offer);
        if (offer.message.Confirm) this.#confirm(offer);
        else changeState(this.#activate(offer), State.reserved, State.confirmed);
      },
      begin: (offers, onEnd) => {
        const { app, context } = runner.task;
        const batch = context.runInAsyncScope(() => new BatchCall(app?.batchHandler as BatchHandler, offers.length));
        batch.onEnd = (endings) => onEnd(endings, batch.hasPausedGroups);
        for (const offer of offers) this.#begin(offer, performance.now(), batch);
      },
    });
  }

  remove(runner: Runner): void {
    this.#runners.splice(this.#runners.indexOf(runner), 1);
    for (const offer of this.#withSlot.values()) {
      if (offer.runner !== runner) continue;
      offer.attempt?.tell("lease_lost");
      this.#release(offer);
    }
    for (const [number, save] of this.#saves) if (save.offer.runner === runner) this.saved(number, leaseLost);
  }

  offer(runner: Runner, { frame, bodies, firstId, states, leased }: Notice & { type: "jobs" }): void {
    const beginBy = fromWall(leased) + runner.plan.leaseMs / 2;
    runner.waiting = runner.waiting.slice(runner.next);
    runner.next = 0;
    const { Messages, MaxAttempts, Level, Skipped }: Partial<Pushed> & { Messages: Pushed[] } = JSON.parse(frame);
    const arrived = performance.now();
    if (runner.batcher) runner.batcher.arrived += Messages.length;
    runner.batcher?.wake();
    Messages.forEach((message, index) => {
      message.Body = bodies?.[index] ?? message.Body;
      message.MaxAttempts = MaxAttempts;
      message.Level = Level;
      if (Skipped) message.Skipped = Skipped;
      const id = firstId + index;
      const offer = { id, runner, message, states, index, arrived, beginBy, isActive: false, attempt: undefined, timer: undefined };
      if (runner.openPauses.size > 0) for (const apply of runner.openPauses.values()) apply(offer);
      if (!message.Alone) runner.waiting.push(offer);
      else if (!runner.isStopping && changeState(offer, State.offered, State.reserved)) {
        this.#giveSlot(offer); // it needs no free one, because all are free when it begins
        this.#gate.joinLine(offer, performance.now());
      }
    });
    void this.#dispatch();
  }

  confirmed(id: number, leased: number): void {
    let offer = this.#withSlot.get(id);
    for (const { waiting } of this.#runners) offer ??= waiting.find((one) => one.id === id);
    if (!offer) return;
    offer.beginBy = fromWall(leased) + offer.runner.plan.leaseMs / 2;
    if (offer.runner.batcher && !offer.message.Alone) offer.runner.batcher.wake();
    else this.#confirmed.push(offer);
    void this.#dispatch();
  }

  saved(number: number, unsaved: Unsaved | undefined): void {
    const save = this.#saves.get(number);
    if (!save) return;
    if (!this.#reclaimSlot(save.offer)) {
      this.#heldResults.set(number, unsaved);
      return;
    }
    if (save.hasWaited) this.#pauseLimit(save.offer, number, undefined);
    this.#heldResults.delete(number);
    this.#saves.delete(number);
    save.resolve(unsaved);
  }

  /** A save has found no room, perhaps not for the first time. */
  saveWaits(number: number): void {
    const save = this.#saves.get(number);
    if (!save || !this.#withSlot.has(save.offer.id)) return;
    save.hasWaited = true;
    this.#pauseLimit(save.offer, number, Infinity);
    if (!save.offer.runner.children) this.#lendSlot(save.offer);
    this.wake();
  }

  killStep(id: number, step: string): void {
    void this.#withSlot.get(id)?.attempt?.killStep?.(step);
  }

  tell(id: number, cause: Cause): void {
    this.#withSlot.get(id)?.attempt?.tell(cause);
  }

  release(id: number): void {
    const offer = this.#withSlot.get(id);
    if (offer) this.#release(offer);
  }

  park(id: number): void {
    const offer = this.#withSlot.get(id);
    if (!offer || offer.isParked) return;
    offer.isParked = true;
    offer.isActive = false;
    this.#lendSlot(offer);
    this.#gate.leave();
    this.wake();
  }

  /** Begins the jobs that can begin. */
  wake(): void {
    void this.#dispatch();
  }

  /** Lets paused workers fetch again, unless their jobs could not begin. */
  resume(): void {
    if (!this.#gate.wantsJobs) return;
    for (const runner of this.#runners) {
      if (runner.isPaused) this.#post({ type: "resume", worker: runner.id });
      runner.isPaused = false;
    }
  }

  async #dispatch(): Promise<void> {
    if (this.#isDispatching) return;
    this.#isDispatching = true;
    for (;;) {
      let now = performance.now();
      if (now - this.#yielded > longestRunMs) {
        await nextTurn();
        await nextTurn(); // only the second one is sure to come after the poll for signals
        now = this.#yielded = performance.now();
      }
      const offer = this.#take(now);
      if (!offer) break;
      const attempt = this.#begin(offer, now);
      // A job that does not wait ends here, so the next one cannot hide its end by blocking.
      for (let i = 0; offer.attempt && i < (attempt.hasReturned ? endingMicrotasks : handlerMicrotasks); i++) await undefined;
    }
    this.#isDispatching = false;
  }

  /** Returns the next job, whose state is now "begun". */
  #take(now: number): Offer | undefined {
    if (this.#heldResults.size > 0) {
      for (const [number, unsaved] of this.#heldResults) this.saved(number, unsaved);
    }
    for (let i = 0; i < this.#confirmed.length;) {
      const offer = this.#confirmed[i] as Offer;
      if (!offer.runner.canBegin && this.#withSlot.has(offer.id)) {
        i++;
        continue;
      }
      this.#confirmed.splice(i, 1);
      if (!offer.runner.isStopping && now <= offer.beginBy && changeState(offer, State.confirmed, State.begun)) return offer;
    }
    if (this.#gate.isClosed) return undefined;
    for (let i = 0; i < this.#runners.length; i++) {
      this.#turn = (this.#turn + 1) % this.#runners.length;
      const runner = this.#runners[this.#turn] as Runner;
      const offer = runner.shared ? this.#takeShared(runner.shared, now) : this.#takeFrom(runner, now);
      if (offer) return offer;
    }
    return undefined;
  }

  #takeShared({ runners, isOrdered }: SharedSlots, now: number): Offer | undefined {
    for (let i = 0; i < runners.length; i++) {
      const offer = this.#takeFrom(runners[i] as Runner, now);
      if (offer && !isOrdered) runners.push(...runners.splice(i, 1));
      if (offer) return offer;
    }
    return undefined;
  }

  #takeFrom(runner: Runner, now: number): Offer | undefined {
    while (!runner.batcher && !runner.isStopping && runner.hasFreeSlot) {
      const offer = runner.waiting[runner.next];
      if (!offer) break;
      const { Confirm } = offer.message;
      if (++runner.next === runner.waiting.length) {
        runner.waiting = [];
        runner.next = 0;
      }
      if (now > offer.beginBy || !changeState(offer, State.offered, Confirm ? State.reserved : State.begun)) continue;
      this.#giveSlot(offer);
      if (Confirm) this.#confirm(offer);
      else return this.#activate(offer);
    }
    return undefined;
  }

  #giveSlot(offer: Offer): void {
    offer.runner.slotsInUse++;
    if (offer.runner.shared) offer.runner.shared.inUse++;
    this.#withSlot.set(offer.id, offer);
  }

  #freeSlot(offer: Offer): void {
    offer.runner.slotsInUse--;
    offer.runner.batcher?.wake();
    if (offer.runner.shared && !offer.hasLentSlot) offer.runner.shared.inUse--;
    this.#withSlot.delete(offer.id);
  }

  #lendSlot(offer: Offer): void {
    if (offer.runner.shared && !offer.hasLentSlot) offer.runner.shared.inUse--;
    offer.hasLentSlot = true;
  }

  /** Returns false if the job must wait for a shared slot. */
  #reclaimSlot(offer: Offer): boolean {
    const { shared } = offer.runner;
    if (!shared || !offer.hasLentSlot || !this.#withSlot.has(offer.id)) return true;
    if (shared.inUse >= shared.slots) return false;
    shared.inUse++;
    offer.hasLentSlot = false;
    return true;
  }

  /** From the first pause on, only the other thread knows when the time limit is reached. */
  #pauseLimit(offer: Offer, key: PauseKey, ms: number | undefined): void {
    clearTimeout(offer.timer);
    this.#post({ type: "pauseLimit", worker: offer.runner.id, id: offer.id, key, ms });
  }

  #pauseDeliveries({ id, runner, message }: Offer, pause: Pause): void {
    const group = message.SystemAttributes.MessageGroupId;
    const apply = (other: Offer) => {
      const isInGroup = other.message.SystemAttributes.MessageGroupId === group;
      if (other.runner === runner && (pause.Scope === "queue" || isInGroup)) withdraw(other);
    };
    runner.logPause?.(message, pause);
    runner.openPauses.set(++this.#lastPause, apply);
    this.#post({ type: "pauseDeliveries", worker: runner.id, id, number: this.#lastPause, pause });
    runner.waiting.forEach(apply);
    this.#withSlot.forEach(apply);
  }

  #activate(offer: Offer): Offer {
    offer.isActive = true;
    this.#gate.enter();
    return offer;
  }

  #confirm(offer: Offer): void {
    this.#activate(offer);
    this.#post({ type: "confirm", worker: offer.runner.id, id: offer.id });
  }

  #begin(offer: Offer, began: number, batch?: BatchCall): Running {
    const { id, runner, message } = offer;
    let progress: Progress | undefined;
    const channel: Channel = (call) => {
      if (call.type === "isStopping") return runner.isStopping;
      if (call.type === "save") return this.#save(offer, call);
      if (call.type === "stepTimeout") return this.#pauseLimit(offer, call.step, call.ms);
      if (call.type === "pauseDeliveries") return this.#pauseDeliveries(offer, call.pause);
      if (call.type === "output") offer.hasOutput = true;
      if (call.type === "decided" || call.type === "output") return this.#post({ ...call, worker: runner.id, id });
      if (call.type === "log") return this.#post({ ...call, worker: runner.id });
      if (call.type !== "progress") return undefined;
      if (!progress) {
        progress = new Progress();
        this.#post({ type: "progress", worker: runner.id, id, memory: progress.memory });
      }
      return progress.write(call.text);
    };
    const children = needsClaim(runner.task.app, message) ? undefined : runner.children; // A claim runs no handler.
    const attempt =
      batch?.attempt(runner.task, message, channel) ??
      children?.attempt(runner.childQueue, message, offer, channel) ??
      new Attempt(runner.task, message, channel);
    runner.begun++;
    offer.attempt = attempt;
    if (runner.plan.timeLimitMs < Infinity) offer.timer = setTimeout(() => attempt.tell("time_limit"), runner.plan.timeLimitMs);
    void attempt.run().then((ending) => this.#end(offer, ending, performance.now() - began));
    return attempt;
  }

  async #save(offer: Offer, call: Call & { type: "save" }): Promise<Unsaved | undefined> {
    const { id, runner } = offer;
    if (!this.#withSlot.has(id)) return leaseLost;
    const number = ++this.#lastSave;
    this.#post({ ...call, worker: runner.id, id, number });
    return new Promise((resolve) => this.#saves.set(number, { offer, resolve }));
  }

  #end(offer: Offer, ending: Ending | undefined, tookMs: number): void {
    const { id, runner } = offer;
    offer.attempt = undefined;
    if (!this.#withSlot.has(id)) {
      this.#post({ type: "late", worker: runner.id, id, ending }); // the other thread has given up on it
      this.wake();
      return;
    }
    clearTimeout(offer.timer);
    runner.jobMs += (tookMs - runner.jobMs) / (runner.jobMs === 0 ? 1 : 8);
    // Such a job keeps its slot until its write has a result, so that a crash in the next job cannot make it dead.
    const { Alone, Confirm } = offer.message;
    const keepsSlot = Boolean(
      Alone ||
        (ending?.action === "ReturnMessage"
          ? (Confirm && !ending.isUnexpected) || ending.fields.Wait?.Children || ending.fields.Restart
          : Confirm || ending?.fields.Send),
    );
    if (ending || keepsSlot || offer.hasOutput) {
      ending ??= { action: "DeleteMessage", fields: {} };
      this.#post({ type: "end", worker: runner.id, id, ending, keepsSlot, jobMs: runner.jobMs });
    } else {
      changeState(offer, State.begun, State.done);
      runner.done.push(id);
      this.#reportSoon();
    }
    if (!keepsSlot) this.#release(offer);
  }

  #reportSoon(): void {
    if (this.#willReport) return;
    this.#willReport = true;
    void nextTurn().then(() => {
      this.#willReport = false;
      for (const runner of this.#runners) {
        if (runner.done.length > 0) this.#post({ type: "done", worker: runner.id, ids: runner.done.splice(0), jobMs: runner.jobMs });
      }
    });
  }

  #release(offer: Offer): void {
    clearTimeout(offer.timer);
    this.#freeSlot(offer);
    if (offer.isActive) this.#gate.leave();
    else this.#gate.leaveLine(offer);
    if (!this.#isDispatching) void this.#dispatch();
  }
}
