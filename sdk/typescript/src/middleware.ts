import type { Attempt } from "./attempt.js";
import type { Job } from "./job.js";

/**
 * Wraps a handler, which `next` runs. The handler's result or error stands, even if the middleware does not pass it on.
 * To change that, throw another error. A job is done without its handler if the middleware never calls `next`.
 *
 * If a job with steps waits or yields to a stop, `next` returns undefined. That outcome holds whatever the middleware
 * does, as does a step that has failed its attempt.
 */
export type Middleware = (job: Job, next: () => Promise<unknown>) => unknown;

/** @internal */
export function wrap(handler: (job: Job) => unknown, middleware: Middleware | undefined): (job: Job) => unknown {
  if (!middleware) return handler;
  return async (job) => {
    let outcome: Promise<unknown> | undefined;
    try {
      const own = await middleware(job, () => {
        outcome = runHandler(handler, job as Attempt);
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

/** Middleware gets the error of a step instead of RunEnded. */
async function runHandler(handler: (job: Job) => unknown, job: Attempt): Promise<unknown> {
  let result: { value: unknown } | { error: unknown };
  try {
    result = { value: await handler(job) };
  } catch (error) {
    result = { error };
  }
  const last = (job.flow && (await job.flow.outcome())) ?? result;
  if ("error" in last) throw last.error;
  return "value" in last ? last.value : undefined;
}
