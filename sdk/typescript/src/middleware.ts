import type { Attempt } from "./engine/attempt.js";
import { GiveUp, type Job, RetryAfter } from "./job.js";
import { Watched } from "./watched.js";

/**
 * Wraps a handler, which `next` runs. The handler's result stands, even if the middleware does not pass it on.
 * If the middleware catches the handler's error and throws none, the job is done. So it is if `next` is never called.
 *
 * If a job with steps waits, restarts or yields to a stop of the worker, `next` returns undefined. That outcome holds whatever the middleware
 * does, as does a step that has failed its attempt.
 */
export type Middleware = (job: Job, next: () => Promise<unknown>) => unknown;

/** @internal */
export function wrap(handler: (job: Job) => unknown, middleware: Middleware | undefined): (job: Job) => unknown {
  if (!middleware) return handler;
  return async (job) => {
    let next: { outcome: Promise<unknown>; isAwaited?: true; hasFailed?: true } | undefined;
    let kept = Number.POSITIVE_INFINITY; // follow-up jobs from before the first call of next
    const begin = () => {
      kept = (job as Attempt).keepFollowUps(kept);
      const run: typeof next = { outcome: runHandler(handler, job as Attempt) };
      next = run;
      run.outcome.catch(() => (run.hasFailed = true));
      return new Watched(run.outcome, () => (run.isAwaited = true));
    };
    try {
      const own = await middleware(job, begin);
      if (next && !(next.hasFailed && next.isAwaited)) return await next.outcome;
      if (!(own instanceof GiveUp || own instanceof RetryAfter))
        await next?.outcome.catch((error) => (job as Attempt).checkSwallowed(error));
      return own;
    } catch (error) {
      await next?.outcome.catch(() => {}); // the retry must not begin beside the handler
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
    job.sendPauses(error);
    result = { error };
  }
  const last = (job.flow && (await ("value" in result ? job.flow.close() : job.flow.outcome()))) ?? result;
  if ("error" in last) throw last.error;
  return "value" in last ? last.value : undefined;
}
