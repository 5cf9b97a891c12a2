import { once } from "node:events";
import { onAbort } from "../abort.js";
import { rejectInChild } from "../children/children.js";
import { nextTurn, sleep } from "../clock.js";
import type { SharedSlots } from "../engine/dispatcher.js";
import { onStopSignal } from "../engine/signals.js";
import { assign, runningWorkers, slotsOf, work } from "../engine/work.js";
import { FastQueueError, invalid, UnavailableError, UpgradeError } from "../errors.js";
import type { SharedLifespan } from "../lifespan.js";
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
import type { AppWorkOptions } from "./options.js";

const loopback = /^https?:\/\/(localhost|127(\.\d+){3}|\[::1\])([:/]|$)/;
export const noNodeAdvice = "Set FASTQUEUE_URL to your cluster, or start a node with `fastqueue dev`.";

/** What a worker needs of its App. */
interface Source {
  deployment(): Deployment;
  lifespan: SharedLifespan;
  workers: Set<(job: Declared) => void>;
}

/** What the first job types of a worker share with those that are declared later. */
interface Crew {
  lifespan: SharedLifespan;
  slots: SharedSlots | undefined;
  isStopping: boolean;
}

/** Runs the jobs of an App until a stop. Without the option only, that includes job types that get their handler later. */
export async function workApp({ deployment, lifespan, workers }: Source, given: AppWorkOptions): Promise<void> {
  rejectInChild();
  const options = checked("app.work", given, ["only", "healthPort", "reload"], ["concurrency", "order", ...runOptionNames]);
  checkWorkerOptions(options);
  const first = deployment();
  const stop = new AbortController();
  const crew = { lifespan, slots: slotsOf(options), isStopping: false };
  const errors: unknown[] = [];
  const fail = (error: unknown) => {
    errors.push(error);
    stop.abort();
  };
  const ignoreAbort = options.signal && onAbort(options.signal, () => stop.abort());
  if (options.signal?.aborted) stop.abort();
  const parts = [workJobs(first, crew, { ...options, signal: stop.signal }).catch(fail)];
  const names = new Set(first.all.map(({ name }) => name));
  const workLate = async (name: string) => {
    await nextTurn(); // the declaration is not complete yet
    if (!crew.isStopping) await workJobs(deployment(), crew, { ...options, only: [name], healthPort: undefined, signal: stop.signal });
  };
  const addJob = ({ name }: Declared) => {
    if (!options.only && !names.has(name)) parts.push(workLate(name).catch(fail));
    names.add(name);
  };
  workers.add(addJob);
  for (const part of parts) await part;
  workers.delete(addJob);
  ignoreAbort?.();
  if (errors.length > 0) throw errors[0];
}

/** Sets up the queues of some job types, and runs their jobs. */
async function workJobs(deployment: Deployment, crew: Crew, { only, healthPort, reload, ...options }: AppWorkOptions): Promise<void> {
  const { lifespan } = crew;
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
      warnOnce(logger, plan.queue)(text);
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
  const stopping = () => {
    crew.isStopping = true;
    stop.abort();
  };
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
      await work(assignments, options, { subscribed: (queue) => unsubscribed.delete(queue), stopping }, crew.slots);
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
