import { clearTimeout, setTimeout } from "../clock.js";

export const laneWidth = 64;

/** Bounds the calls that are under way, and so the connections (sdk/producers.md). It keeps the order of arrival. */
export class Lane {
  readonly #line = new Set<() => void>();
  /** A new iterator would have to skip all entries that were deleted before. */
  readonly #next = this.#line.values();
  #free = laneWidth;

  get waiting(): number {
    return this.#line.size;
  }

  tryEnter(): boolean {
    if (this.#free === 0) return false;
    this.#free--;
    return true;
  }

  /** Returns false if the lane has stayed full. Otherwise the caller must leave it. */
  enter(limitMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      if (this.tryEnter()) return resolve(true);
      const end = (hasEntered: boolean) => {
        clearTimeout(timer);
        this.#line.delete(admit);
        resolve(hasEntered);
      };
      const admit = () => end(true);
      const timer = limitMs < 2 ** 31 ? setTimeout(() => end(false), Math.max(limitMs, 1)) : undefined;
      this.#line.add(admit);
    });
  }

  leave(): void {
    if (this.#line.size === 0) this.#free++;
    else this.#next.next().value?.();
  }
}
