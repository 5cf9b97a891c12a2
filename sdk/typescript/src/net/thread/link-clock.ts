/** It also reads the wall clock, because the monotonic one stops while a machine sleeps. */
export class Moment {
  readonly monotonic = performance.now();
  readonly wall = Date.now();

  since(earlier: Moment): number {
    return Math.max(this.monotonic - earlier.monotonic, this.wall - earlier.wall);
  }
}

/**
 * Converts the times of a link's frames to performance.now(). It relies on the moments at which the
 * worker has asked, because any frame can arrive late.
 */
export class LinkClock {
  #at: Moment;
  /** The link had at most this time then. */
  #time: number;

  constructor(asked: Moment, firstTime: number) {
    this.#at = asked;
    this.#time = firstTime;
  }

  /** Returns the earliest start of the leases in a frame. */
  leased(frameTime: number, subscribed: Moment): number {
    const now = new Moment();
    const age = now.since(this.#at) - (frameTime - this.#time);
    const possible = Math.min(Math.max(age, 0), now.since(subscribed));
    // They differ if a clock has jumped, or if connecting was slow.
    if (possible !== age) [this.#at, this.#time] = [now, frameTime + possible];
    return now.monotonic - Math.max(age, 0);
  }
}
