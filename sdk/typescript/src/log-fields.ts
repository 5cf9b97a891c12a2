import { AsyncLocalStorage } from "node:async_hooks";
import { invalid } from "./errors.js";
import type { Job } from "./job.js";

type Fields = { job_id?: string; job_queue?: string; job_attempt?: number; job_group?: string };

const key = Symbol.for("fastqueue.logFields");
/** All copies of the package share the storage. It slows every promise, so it exists only on demand. */
const shared = globalThis as { [key]?: AsyncLocalStorage<Fields> };

/**
 * Returns a function that gives the fields of the running job, as in `pino({ mixin: logFields() })`.
 * Call it at the top level of a module, because it applies only to jobs that begin later.
 */
export function logFields(...none: never[]): () => Fields {
  if (none.length > 0) throw invalid("Call logFields, and pass on its result, as in pino({ mixin: logFields() }).");
  shared[key] ??= new AsyncLocalStorage();
  return () => ({ ...shared[key]?.getStore() });
}

/** @internal */
export function withLogFields<T>(job: Job, run: () => T): T {
  if (!shared[key]) return run();
  const fields = { job_id: job.id, job_queue: job.queue, job_attempt: job.attempt };
  return shared[key].run(job.group ? { ...fields, job_group: job.group } : fields, run);
}
