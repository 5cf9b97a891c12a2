import { FastQueueError } from "./errors.js";
import { functionOf, type Module } from "./module.js";
import { reasonOf } from "./reason.js";

// biome-ignore lint/suspicious/noConfusingVoidType: a lifespan can have nothing to close
type Close = (() => unknown) | void;

/** Opens what the jobs of a process share, and can return a function that closes it. */
export type Lifespan = () => Close | PromiseLike<Close>;

/** @internal Returns the function that closes the lifespan. */
export function openLifespan(lifespan: Lifespan | Module): Promise<() => Promise<unknown>> {
  return explained("open, so this process has taken no job. Fix the cause, and start again", async () => {
    const close = (await (await functionOf<Lifespan>(lifespan))()) ?? (() => {});
    if (typeof close !== "function") throw new TypeError("It must return nothing, or a function such as () => pool.end().");
    return () => explained("close, which changes no job. Check the function that it returns", close);
  });
}

async function explained<T>(what: string, run: () => T): Promise<Awaited<T>> {
  try {
    return await run();
  } catch (cause) {
    const detail = `The lifespan has failed to ${what}: ${reasonOf(cause)}`;
    throw Object.assign(new FastQueueError({ code: "lifespan_failed", detail }), { cause });
  }
}

/** @internal Keeps a lifespan open as long as any worker or test of this process uses it. */
export class SharedLifespan {
  #users = 0;
  #opened: Promise<() => unknown> | undefined;
  #closed: Promise<unknown> | undefined;

  constructor(readonly given: Lifespan | Module | undefined) {}

  async during<T>(run: () => Promise<T>): Promise<T> {
    const { given } = this;
    if (!given) return run();
    if (this.#users++ === 0) this.#opened = Promise.allSettled([this.#closed]).then(() => openLifespan(given));
    try {
      await this.#opened;
      return await run();
    } finally {
      if (--this.#users === 0) {
        this.#closed = this.#opened?.then((close) => close());
        await this.#closed;
      }
    }
  }
}
