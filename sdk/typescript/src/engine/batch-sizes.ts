import type { Ending, Pushed } from "./protocol.js";

const successesToDouble = 4;
const snoozesToHalve = 5;

/**
 * Chooses the size of the batches of one queue. Each retry gets a quarter of the size, so that a poison job ends up alone.
 *
 * After an outage, all jobs are retries, so a size of 100 may have become 1. Retry batches therefore double while they
 * succeed, and are full again after 28 calls.
 *
 * A batch above a limit of tokens is snoozed forever, so all batches halve while none succeeds. But a limit of requests also
 * snoozes many batches in a row, and smaller ones would only need more requests. So a snooze counts only if the delay of
 * the last counted one is over. By then, a limit of requests lets a batch pass.
 */
export class BatchSizes {
  readonly #fullSize: number;
  #halvings = 0;
  #successes = 0;
  #retrySuccesses = 0;
  #snoozes = 0;
  #snoozedUntil = -Infinity;

  constructor(fullSize: number) {
    this.#fullSize = fullSize;
  }

  sizeFor(message: Pushed): number {
    const retries = retriesOf(message);
    if (message.Confirm && retries > 0) return 1;
    const shrunk = Math.max(1, Math.floor(this.#fullSize / 4 ** retries));
    const grown = shrunk * 2 ** Math.floor(this.#retrySuccesses / successesToDouble);
    return Math.min(grown, this.#largest);
  }

  /** Learns from the endings of a batch that has run between two times, in milliseconds. */
  note(messages: Pushed[], endings: (Ending | undefined)[], began: number, ended: number): void {
    const returns = endings.flatMap((ending) => (ending?.action === "ReturnMessage" ? [ending.fields] : []));
    if (returns.length < endings.length) {
      this.#noteSuccess(messages.some((message) => retriesOf(message) > 0));
    } else if (returns.some((fields) => fields.Error)) {
      this.#successes = this.#retrySuccesses = this.#snoozes = 0;
    } else if (began >= this.#snoozedUntil) {
      this.#snoozedUntil = ended + 1000 * Math.max(...returns.map(({ DelaySeconds = 0 }) => DelaySeconds));
      this.#noteSnooze();
    }
  }

  get #largest(): number {
    return Math.max(1, this.#fullSize >> this.#halvings);
  }

  #noteSuccess(isRetry: boolean): void {
    this.#snoozes = 0;
    this.#snoozedUntil = -Infinity;
    if (isRetry) this.#retrySuccesses++;
    if (++this.#successes % successesToDouble === 0 && this.#halvings > 0) this.#halvings--;
  }

  #noteSnooze(): void {
    if (++this.#snoozes % snoozesToHalve !== 0 || this.#largest === 1) return;
    this.#halvings++;
    this.#successes = 0;
  }
}

function retriesOf({ SystemAttributes }: Pushed): number {
  return Number(SystemAttributes.ApproximateReceiveCount) - 1;
}
