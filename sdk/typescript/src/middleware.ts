import type { Job } from "./job.js";

/**
 * Wraps a handler, which `next` runs. The handler's result or error stands, even if the middleware does not pass it on.
 * To change that, throw another error. A job is done without its handler if the middleware never calls `next`.
 */
export type Middleware = (job: Job, next: () => Promise<unknown>) => unknown;

/** @internal */
export function wrap(handler: (job: Job) => unknown, middleware: Middleware | undefined): (job: Job) => unknown {
  if (!middleware) return handler;
  return async (job) => {
    let outcome: Promise<unknown> | undefined;
    try {
      const own = await middleware(job, () => {
        outcome = (async () => handler(job))();
        outcome.catch(() => {}); // the middleware may not await it
        return outcome;
      });
      return outcome ?? own;
    } catch (error) {
      await outcome?.catch(() => {}); // the retry must not begin beside the handler
      throw error;
    }
  };
}
