import { checkNumber } from "../check.js";
import type { BatchPlan } from "../engine/protocol.js";
import { invalid } from "../errors.js";
import type { QueueSettings } from "../queue-settings.js";
import type { Warn } from "../warnings.js";
import type { Declared } from "./declared.js";
import type { Deployment } from "./deployment.js";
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
  const report = (text: string) => warn(`${queue}: ${text}`);
  const limit = limits.find((name) => (options[name] || size) * (name === "maxPerSecond" ? Math.max(wait, 1) : 1) < size);
  if (limit) report(`${limit} counts jobs, and is below the size ${size}. Raise it, or lower the size.`);
  if (options.maxAttempts === 1 && size > 1) report("With maxAttempts: 1, one bad job kills its whole batch. Allow at least 2.");
  return { size, waitMs: 1000 * wait, byGroup, slots: size * (concurrency + 1) };
}

/** Warns if a limiter keeps a batch from filling. The waiting jobs would hold the slots of all members. */
export async function checkLimitersOfBatches({ all, client }: Deployment, jobs: readonly Declared[], warn: Warn): Promise<void> {
  for (const job of jobs) {
    const { limitedBy } = job.settings;
    if (!job.batch || !limitedBy) continue;
    const own = all.find(({ name }) => name === limitedBy);
    const foreign = client.queue(limitedBy);
    // The API key may have no permission to read the limiter of another program.
    const limiter = own?.settings ?? (await foreign.details().catch(() => ({})));
    checkLimiter(job, job.batch.plan, limiter, warn);
  }
}

function checkLimiter(job: Declared, { size, waitMs, byGroup }: BatchPlan, limiter: QueueSettings, warn: Warn): void {
  const perGroup = byGroup ? (["maxLeasedPerGroup", "maxPerPeriodPerGroup"] as const) : [];
  for (const name of [...limits, ...perGroup]) {
    let jobs = limiter[name] ?? 0;
    // Each tenth of a second allows an eighth of the rate.
    if (name === "maxPerSecond") jobs = Math.min(jobs * Math.max(waitMs / 1000, 1), Math.ceil(jobs / 8) * Math.floor(waitMs / 100 + 1));
    if (jobs === 0 || jobs >= size) continue;
    const problem = `${name} of the limiter ${job.settings.limitedBy} lets a batch collect only ${Math.floor(jobs)} of ${size} jobs`;
    warn(`${job.name}: ${problem}, and other members can wait meanwhile. Lower the size.`);
  }
}
