import { getEnvironmentData } from "node:worker_threads";
import type { Sharing } from "../protocol.js";

/** A queue that has delivered nothing for this long after an offer counts as empty. */
const soonMs = 50 * Number(getEnvironmentData("fastqueue.test.turnFactor") ?? 1);
/** For this long, other queues do not wait for it again. */
const staysEmptyMs = 500;

/** A queue, as its pool sees it. */
export interface Sharer {
  /** Jobs that have a shared slot or wait for one. */
  readonly held: number;
  /** The free slots by its own limit. It is not positive if the queue cannot fetch. */
  readonly room: number;
  /** How many jobs it can begin soon, judged by those that have just ended. */
  readonly pace: number;
  /** How many jobs it can fetch ahead. It is 0 unless its jobs free their slots all the time. */
  readonly flow: number;
  /** Its demand has changed. */
  flush(): void;
}

interface Share {
  free: number;
  ahead: number;
  /** The smallest size of the open offer. A node may not know a larger one yet. */
  least: number;
  /** Since when it has had an offer that it has not used up. */
  offeredAt: number | undefined;
  /** When it was last known to be empty, unless it has used up an offer since. */
  emptyAt: number | undefined;
  /** When it last had more jobs than there are slots. */
  crowdedAt: number;
}

/**
 * Divides the shared slots of a Worker into credits. A job that is fetched in vain waits while others could run it, so a free
 * slot is offered to one queue at a time. Queues that seem to be empty get the same slot together, and so do more and more
 * of the others while offers find nothing. With turns, the pool also fetches the jobs that can begin soon.
 */
export class Pool {
  /** In the order of their turns. */
  readonly #shares = new Map<Sharer, Share>();
  /** Queues that have let an offer run out, since a job was last fetched in vain, or in a fixed order at all. */
  #misses = 0;
  #willDivide = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(readonly sharing: Sharing) {}

  get isEmpty(): boolean {
    return this.#shares.size === 0;
  }

  leave(queue: Sharer): void {
    this.#shares.delete(queue);
    this.changed();
  }

  join(queue: Sharer): void {
    this.#shares.set(queue, { free: 0, ahead: 0, least: 0, offeredAt: undefined, emptyAt: undefined, crowdedAt: -Infinity });
  }

  demand(queue: Sharer): [free: number, ahead: number] {
    const { free = 0, ahead = 0 } = this.#shares.get(queue) ?? {};
    return [free, ahead];
  }

  delivered(queue: Sharer, count: number): void {
    const share = this.#shares.get(queue);
    if (!share) return;
    if (count >= share.free) share.offeredAt = share.emptyAt = undefined;
    if (this.sharing.isOrdered) this.#misses = 0;
    else {
      if (count < share.least) share.emptyAt = performance.now(); // a node sends all that it has
      this.#shares.delete(queue);
      this.#shares.set(queue, share);
    }
    this.changed();
  }

  /** Divides the slots again before the next frame. */
  changed(): void {
    if (this.#willDivide) return;
    this.#willDivide = true;
    queueMicrotask(() => {
      this.#willDivide = false;
      this.#divide(performance.now());
    });
  }

  /** Queues with a flow count as holding no slot, because another queue's job gets one of theirs at once. */
  #divide(now: number): void {
    const { slots, isOrdered } = this.sharing;
    let [open, flowing, busy, pace] = [slots, 0, 0, 0];
    for (const [queue, share] of this.#shares) {
      if (share.offeredAt !== undefined && now - share.offeredAt >= soonMs) {
        if (share.emptyAt === undefined) this.#misses++;
        share.emptyAt = now;
      }
      if (queue.held > slots) share.crowdedAt = now;
      if (queue.flow > 0) flowing++;
      else [open, pace] = [open - queue.held, pace + queue.pace];
      if (queue.flow === 0 && queue.room > 0 && share.emptyAt === undefined) busy++;
    }
    // Short jobs are fetched in steps of all slots, so that offers seldom change.
    const most = isOrdered || pace < 2 * slots ? open : Math.floor((open + pace - slots) / slots) * slots;
    if (most < 0) this.#misses = 0;
    let left = most + Math.min(most, slots) * Math.max(this.#misses ** 2 - (isOrdered ? 16 : 1), 0); // a few queues keep their order
    let isProbing = false;
    for (const [queue, share] of this.#shares) {
      let [free, ahead] = [Math.max(0, Math.min(queue.room, most, left)), 0];
      if (queue.flow > 0) {
        const part = isOrdered ? Math.min(open, left) : Math.ceil(open / flowing);
        free = Math.min(queue.room, Math.max(part, 0) - queue.held);
        if (part > 0) ahead = Math.ceil(queue.flow / flowing);
        if (isOrdered && now - share.crowdedAt < soonMs) left = 0;
      } else if (share.emptyAt !== undefined) {
        isProbing ||= free > 0 && now - share.emptyAt > staysEmptyMs;
      } else if (queue.room > 0) {
        if (isProbing) [free, left] = [0, 0];
        else if (!isOrdered) free = Math.min(free, Math.ceil(left / busy--));
        left -= free;
      }
      this.#offer(queue, share, free, ahead, now);
    }
  }

  #offer(queue: Sharer, share: Share, free: number, ahead: number, now: number): void {
    share.least = share.offeredAt === undefined ? free : Math.min(share.least, free);
    share.offeredAt = free > 0 ? (share.offeredAt ?? now) : undefined;
    if (share.offeredAt !== undefined && now - share.offeredAt < soonMs) {
      this.#timer ??= setTimeout(
        () => {
          this.#timer = undefined;
          this.changed();
        },
        share.offeredAt + soonMs + 1 - now,
      );
    }
    if (free !== share.free || ahead !== share.ahead) queue.flush();
    [share.free, share.ahead] = [free, ahead];
  }
}
