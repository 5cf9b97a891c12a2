import { clearTimeout, nextTurn, performance, setTimeout } from "../clock.js";
import { BatchSizes } from "./batch-sizes.js";
import type { Offer, Runner } from "./dispatcher.js";
import { type BatchPlan, type Command, changeState, type Ending, State, stateOf, withdraw } from "./protocol.js";

/** How often waiting jobs are checked for due renewals, returns and an open gate. */
const checkMs = 100;
const surplusMs = 800;

interface Owner {
  post(command: Command): void;
  isGateClosed(): boolean;
  hasSlot(offer: Offer): boolean;
  /** Gives the job a slot, and confirms a last attempt. */
  admit(offer: Offer): void;
  begin(offers: Offer[], onEnd: (endings: (Ending | undefined)[], hasPausedGroups: boolean) => void): void;
}

/** Forms batches from the waiting jobs of one queue. A batch has its slot while any of its jobs has one. */
export class Batcher {
  /** How many jobs have arrived in all. */
  arrived = 0;
  readonly #sizes: BatchSizes;
  /** Becomes true after a pause for a whole batch, so that one limited group does not keep pausing the others. */
  #byGroup: boolean;
  #withSlot: Offer[][] = [];
  /** A batch with a slot whose last attempts are not all confirmed yet. */
  #starting: Offer[] | undefined;
  #timer: NodeJS.Timeout | undefined;
  #willCheck: Promise<void> | undefined;

  constructor(
    readonly runner: Runner,
    readonly plan: BatchPlan,
    readonly owner: Owner,
  ) {
    this.#sizes = new BatchSizes(plan.size);
    this.#byGroup = plan.byGroup;
  }

  /** One batch begins in each turn, so that its results or its pause go out before the next can block. */
  wake(): void {
    this.#willCheck ??= nextTurn().then(() => {
      this.#willCheck = undefined;
      if (this.beginNext(this.plan.waitMs)) this.wake();
    });
  }

  /** Begins a batch that is full or has waited for waitMs, if a slot is free. Reports whether it has. */
  beginNext(waitMs: number): boolean {
    const { runner, owner } = this;
    const now = performance.now();
    clearTimeout(this.#timer);
    if (runner.isStopping) return false;
    this.#withSlot = this.#withSlot.filter((batch) => batch.some(owner.hasSlot));
    runner.waiting = runner.waiting.filter((offer) => stateOf(offer) === State.offered);
    const canBegin = !this.#starting && this.#withSlot.length < runner.plan.concurrency && !owner.isGateClosed();
    const next = canBegin ? this.#nextBatch(waitMs) : undefined;
    if (next && next.due <= now) {
      this.#starting = next.offers.filter((offer) => changeState(offer, State.offered, State.reserved));
      this.#starting.forEach(owner.admit);
      this.#withSlot.push(this.#starting);
    }
    if (this.#starting?.every((offer) => stateOf(offer) !== State.reserved)) {
      for (const offer of this.#starting) if (now > offer.beginBy) withdraw(offer);
      this.#begin(this.#starting.filter((offer) => changeState(offer, State.confirmed, State.begun)));
      this.#starting = undefined;
      return true;
    }
    this.#returnSurplus(now);
    this.#fill(now);
    const delayMs = Math.max(1, Math.min(checkMs, (next?.due ?? Infinity) - now));
    if (runner.waiting.length > 0) this.#timer = setTimeout(() => this.wake(), delayMs).unref();
    return false;
  }

  /** Returns the batch that is due first. */
  #nextBatch(waitMs: number): { offers: Offer[]; due: number } | undefined {
    const byLine = new Map<string, { offers: Offer[]; due: number }>();
    // Many groups can take up all room before any batch is full, and then no further job would come.
    const isCrowded = this.#byGroup && this.#room() <= 0;
    for (const offer of this.runner.waiting) {
      const { size, line } = this.#placeOf(offer);
      const batch = byLine.get(line) ?? { offers: [], due: offer.arrived + (isCrowded ? 0 : waitMs) };
      byLine.set(line, batch);
      if (batch.offers.length === size) continue;
      if (batch.offers.push(offer) === size) batch.due = Math.min(batch.due, offer.arrived);
      if (offer.message.Confirm) batch.due = Math.min(batch.due, this.#renewAt(offer));
    }
    return [...byLine.values()].sort((a, b) => a.due - b.due)[0];
  }

  /** Only jobs with the same line share a batch. */
  #placeOf({ message }: Offer): { size: number; line: string } {
    const size = this.#sizes.sizeFor(message);
    const group = this.#byGroup ? message.SystemAttributes.MessageGroupId : undefined;
    return { size, line: `${size} ${group ?? ""}` };
  }

  #begin(offers: Offer[]): void {
    const messages = offers.map(({ message }) => message);
    const now = () => performance.now() + (messages[0]?.Skipped ?? 0);
    const began = now();
    this.owner.begin(offers, (endings, hasPausedGroups) => {
      this.#byGroup ||= hasPausedGroups;
      this.#sizes.note(messages, endings, began, now());
    });
  }

  /** Other workers get the jobs beyond the next batch of each line. */
  #returnSurplus(now: number): void {
    const places = new Map<string, number>();
    for (const offer of this.runner.waiting.filter((one) => stateOf(one) === State.offered)) {
      const { size, line } = this.#placeOf(offer);
      const place = (places.get(line) ?? 0) + 1;
      places.set(line, place);
      if (place > size && now > offer.arrived + surplusMs) withdraw(offer);
    }
  }

  /** Asks for a batch for each free slot, and one more. A last attempt is not renewed, because it would then count. */
  #fill(now: number): void {
    const { id: worker, waiting } = this.runner;
    const renew = waiting.filter((offer) => !offer.message.Confirm && now >= this.#renewAt(offer));
    this.owner.post({ type: "fill", worker, credit: this.arrived + this.#room(), renew: renew.map(({ id }) => id) });
  }

  /** How many more jobs may wait. */
  #room(): number {
    const { plan, waiting, slotsInUse } = this.runner;
    const loneJobs = slotsInUse - this.#withSlot.flat().filter(this.owner.hasSlot).length;
    return this.plan.size * (plan.concurrency - this.#withSlot.length + 1) - waiting.length - loneJobs;
  }

  #renewAt(offer: Offer): number {
    return offer.beginBy - this.runner.plan.leaseMs / 4;
  }
}
