import type { Client } from "../client.js";
import { isDryRun } from "../net/dry-run.js";
import { type Plan, type PlanRequest, requestPlan } from "../net/planner.js";
import type { Connection } from "../queue.js";
import type { Logger } from "../settings.js";
import { log, logInfo, warnOnce } from "../warnings.js";
import { checkLimitersOfBatches } from "./batches.js";
import type { Declared } from "./declared.js";
import { exportOf, partOf } from "./settings.js";

/** The declarations of an App with its client. The App replaces this object when either changes. */
export class Deployment {
  readonly connection: Connection;
  /** For each queue, the request that has found it ready for sends, or that is still under way. */
  readonly #ready = new Map<string, Promise<void>>();

  constructor(
    readonly app: string,
    readonly client: Client,
    readonly all: readonly Declared[],
  ) {
    this.connection = client.queue(app).parts.connection;
  }

  /** Sets up what the `needed` declarations lack, and returns a line for each change. */
  async run(mode: "work" | "sync" | "prune", needed: readonly Declared[], logger: Logger, skipSchedules = false): Promise<string[]> {
    const warn = (text: string) => log(logger, text);
    const needs = needed.filter(({ kind }) => kind !== "remote").map(({ name }) => name);
    const { changes } = await this.#request({ mode, needs, skip_schedules: skipSchedules }, warn);
    await checkLimitersOfBatches(this, needed, warnOnce(logger));
    return changes;
  }

  /** Returns the App's queues that the code does not declare. */
  async undeclared(): Promise<Plan["undeclared"]> {
    return (await this.#request({ mode: "plan" }, () => {})).undeclared;
  }

  /**
   * Resolves when a queue and its subscribers exist, and belong to no stranger. Sends that overlap share
   * one request. If a send has found the queue missing after all, `outdated` is what it has awaited.
   */
  whenReady(name: string, outdated?: Promise<void>): Promise<void> {
    const known = this.#ready.get(name);
    if (known && known !== outdated) return known;
    if (isDryRun()) return Promise.resolve();
    const request = this.#prepareSend(name);
    this.#ready.set(name, request);
    return request;
  }

  async #prepareSend(name: string): Promise<void> {
    const { logger } = this.connection;
    const warn = warnOnce(logger);
    let plan: Plan | undefined;
    try {
      plan = await this.#request({ mode: "send", needs: [name] }, warn);
      for (const line of plan.changes) logInfo(logger, line);
    } finally {
      if (!plan?.ready.includes(name)) this.#ready.delete(name);
    }
  }

  async #request(fields: PlanRequest, warn: (note: string) => void): Promise<Plan> {
    const body = { ...fields, app: partOf(this.app), ...exportOf(this.app, this.all) };
    const plan = await requestPlan(this.connection.http, body, warn);
    for (const name of plan.ready) if (!this.#ready.has(name)) this.#ready.set(name, Promise.resolve());
    return plan;
  }
}
