import { once } from "node:events";
import { onAbort } from "../abort.js";
import { rejectInChild } from "../children/children.js";
import { sleep } from "../clock.js";
import { onStopSignal } from "../engine/signals.js";
import { assign, runningWorkers, work } from "../engine/work.js";
import { FastQueueError, invalid, UnavailableError, UpgradeError } from "../errors.js";
import type { SharedLifespan } from "../lifespan.js";
import { mistake } from "../mistakes.js";
import { importFunction, isModule, moduleUrl } from "../module.js";
import { Http } from "../net/http.js";
import type { Logger, Settings } from "../settings.js";
import { log, logInfo, warnOnce } from "../warnings.js";
import { checkWorkerOptions, runOptionNames } from "../work-options.js";
import { boundClient } from "./binding.js";
import { checked, suggest } from "./checks.js";
import type { Declared } from "./declared.js";
import type { Deployment } from "./deployment.js";
import { serveHealth } from "./health.js";
import { keyChecker } from "./missing-key.js";
import type { AppWorkOptions } from "./options.js";

const loopback = /^https?:\/\/(localhost|127(\.\d+){3}|\[::1\])([:/]|$)/;
export const noNodeAdvice = "Set FASTQUEUE_URL to your cluster, or start a node with `fastqueue dev`.";

/** Sets up the queues of an App, and runs its jobs until a stop. */
export async function workApp(deployment: Deployment, lifespan: SharedLifespan, given: AppWorkOptions): Promise<void> {
  rejectInChild();
  const workerNames = ["concurrency", "order", ...runOptionNames];
  const { only, healthPort, reload, ...options } = checked("app.work", given, ["only", "healthPort", "reload"], workerNames);
  checkWorkerOptions(options);
  if (reload) options.drainTime = 0;
  const { connection } = deployment;
  const { logger = connection.logger, signal, handleSignals = true } = options;
  const jobs = select(deployment, only);
  const assignments = jobs.map((job) => {
    const { name, parts, batch, options: own } = job;
    const handler = job.requireHandler();
    if (batch && options.middleware && !batch.skipsMiddleware) {
      throw invalid(`${name}: middleware wraps one job, so it cannot wrap a batch. Declare middleware: [] to run without it.`);
    }
    if (parts.app && own.ifExists === "once") parts.app.checkKey = keyChecker(warnOnce(logger, name), parts.origin);
    const assignment = assign({ ...parts, connection }, handler, own, batch ? { ...options, concurrency: undefined } : options);
    assignment.plan.batch = batch?.plan;
    return assignment;
  });
  for (const { plan } of assignments) {
    plan.longRunMs = 600_000;
    plan.retriesMissingTarget = true;
    if (reload) plan.afterDrainMs = 100;
    // A watcher sees only the imports of this process. The child processes report any error.
    if (reload && plan.children) importFunction(plan.children.module).catch(() => {});
    if (plan.children && isModule(lifespan.given)) plan.children.lifespan = moduleUrl(lifespan.given);
    else if (plan.children && lifespan.given) {
      const text = "Its child processes skip the lifespan, which is a function. Give a module that exports it as default.";
      mistake(warnOnce(logger, plan.queue), "entry_not_imported", text);
    }
  }
  const syncs = Boolean(reload) && connection.settings.urls.every((url) => loopback.test(url));
  const deploy = async () => {
    for (const line of await setUp(deployment, jobs, logger, syncs)) {
      if (!logInfo(logger, line)) log(logger, line);
    }
  };

  const unsubscribed = new Set(jobs.map((job) => job.name));
  const stop = new AbortController();
  const stopping = () => stop.abort();
  const isReady = () => unsubscribed.size === 0 && !stop.signal.aborted;
  const closeHealth = healthPort === undefined ? undefined : await serveHealth(healthPort, isReady);
  const ignoreSignals = handleSignals ? onStopSignal(stopping) : undefined;
  const cleanups = [closeHealth, signal && onAbort(signal, stopping), ignoreSignals];
  try {
    if (signal?.aborted) return;
    runningWorkers.set(assignments, options);
    await Promise.race([whenReachable(deploy, connection.settings, logger, stop.signal), once(stop.signal, "abort")]);
    if (stop.signal.aborted) return;
    let isOpen = false;
    const ended = lifespan.during(async () => {
      if (stop.signal.aborted) return;
      isOpen = true;
      log(logger, `working on ${[...unsubscribed].join(", ")}`);
      await work(assignments, options, { subscribed: (queue) => unsubscribed.delete(queue), stopping });
      ignoreSignals?.(); // another signal ends a process whose lifespan does not close
    });
    // A stop does not wait for a lifespan that has not opened, because it may hang.
    await Promise.race([ended, once(stop.signal, "abort")]);
    if (isOpen) await ended;
  } finally {
    runningWorkers.delete(assignments);
    for (const cleanup of cleanups) cleanup?.();
  }
}

function select({ app, all }: Deployment, only: AppWorkOptions["only"]): Declared[] {
  const jobs = all.filter((one) => one.kind === "job");
  const names = jobs.map((job) => job.name.slice(app.length + 1));
  const selected = (only ?? jobs).map((one) => {
    const name = typeof one === "string" ? one : one.name;
    const job = jobs.find((job) => job.name === name) ?? jobs[names.indexOf(name)];
    if (!job) throw invalid(`only: the App has no handler for ${name}. ${suggest(name, names)}`);
    return job;
  });
  if (selected.length === 0) throw invalid("There is no job to run. Call app.job before app.work, and check the option only.");
  return [...new Set(selected)];
}

/** A refused sync, as after a rename, must not end the development loop, so the worker then starts like any other. */
async function setUp(deployment: Deployment, jobs: Declared[], logger: Logger, syncs: boolean): Promise<string[]> {
  const skipSchedules = boundClient() !== undefined;
  try {
    if (syncs) return await deployment.run("sync", jobs, logger, skipSchedules);
  } catch (error) {
    if (!(error instanceof FastQueueError) || isWorthRetrying(error)) throw error;
    log(logger, `the worker starts without a sync: ${error.message}`);
  }
  return deployment.run("work", jobs, logger, skipSchedules);
}

function isWorthRetrying(error: FastQueueError): boolean {
  return error instanceof UnavailableError || error instanceof UpgradeError;
}

/** Repeats `deploy` during an outage or an upgrade. The probe has no retries, so the warning comes at once. */
async function whenReachable(deploy: () => Promise<void>, settings: Settings, logger: Logger, signal: AbortSignal): Promise<void> {
  const probe = new Http({ ...settings, retryMs: 0 });
  for (let failures = 0; !signal.aborted; failures++) {
    try {
      await probe.call({ method: "GET", path: "/cluster", isRead: true, signal }).finally(() => probe.close());
      return await deploy();
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof FastQueueError && isWorthRetrying(error))) throw error;
      const outage = `no node answers at ${settings.urls.join(", ")}, will try again. ${noNodeAdvice}`;
      const text = error instanceof UpgradeError ? "the cluster is too old, will try again." : outage;
      if (failures % 120 === 0) log(logger, `${text} (${error.message})`);
      await sleep(500);
    }
  }
}
