import { checkNumber } from "../check.js";
import type { BatchPlan } from "../engine/protocol.js";
import { invalid } from "../errors.js";
import { mistake } from "../mistakes.js";
import type { Warn } from "../warnings.js";
import type { BatchOptions, JobOptions } from "./options.js";

const limits = ["maxLeased", "maxPerSecond", "maxPerPeriod"] as const;
const maxSlots = 100_000;

/** Checks the options of app.batch, which include the defaults of the App. */
export function batchPlanOf(queue: string, options: BatchOptions & JobOptions, warn: Warn): BatchPlan {
  const { size, wait = 0.5, byGroup = false, concurrency = 2, middleware = [] } = options;
  checkNumber(`${queue}: size`, size, 1, 1000);
  checkNumber(`${queue}: wait`, wait, 0, 60);
  checkNumber(`${queue}: concurrency for the size ${size}`, concurrency, 1, Math.floor(maxSlots / size) - 1);
  if (options.fifo) throw invalid(`${queue}: a batch handler excludes fifo. Use app.job.`);
  if (!Array.isArray(middleware) || middleware.length > 0) throw invalid(`${queue}: the middleware of a batch can only be [].`);
  const report = (text: string) => mistake(warn, "batch_limited", `${queue}: ${text}`, { once: queue + text });
  const limit = limits.find((name) => (options[name] || size) * (name === "maxPerSecond" ? Math.max(wait, 1) : 1) < size);
  if (limit) report(`${limit} counts jobs, and is below the size ${size}. Raise it, or lower the size.`);
  if (options.maxAttempts === 1 && size > 1) report("With maxAttempts: 1, one bad job kills its whole batch. Allow at least 2.");
  return { size, waitMs: 1000 * wait, byGroup, slots: size * (concurrency + 1) };
}
