// Turns the options of a declaration into those of its queue, schedule and worker.

import { isModule } from "../module.js";
import { snakeCase } from "../net/http.js";
import { type QueueSettings, settingNames } from "../queue-settings.js";
import { withNames } from "../queue-setup.js";
import { type HandlerOptions, handlerOptionNames } from "../work-options.js";
import type { Declared } from "./declared.js";
import type { JobOptions } from "./options.js";

const queueNames = settingNames.filter((name) => !/^(topics?|onDead|limiter|paused|deleteWhenIdle|visibilityTimeout)$/.test(name));
const topicSettings = settingNames.filter((name) => /^(fifo$|maxMessageBytes|tags|labels|dedup)/.test(name));
const remote = ["payload", "result", "key", "group", "ifExists", "debounce"];

export const optionNames = {
  app: ["client", "lifespan", ...queueNames, ...handlerOptionNames],
  job: [...remote, "cron", "timeZone", "on", "onDead", ...queueNames, ...handlerOptionNames],
  topic: ["payload", "key", "group", ...topicSettings],
  limiter: ["maxLeased", "maxLeasedPerGroup", "maxPerSecond", "maxPerPeriod", "maxPerPeriodPerGroup", "ratePeriod", "tags"],
  remote,
};

/** Names the part of an App that is written in this language. */
export const partOf = (app: string): string => `${app}/typescript`;

/** Processes are costly, so a module and a function do not share their defaults for slots. */
export function withDefaults(own: JobOptions, defaults: JobOptions, handler: unknown): JobOptions {
  const { concurrency = 10, processes, jobsPerProcess, importTimeout, ...shared } = defaults;
  const slots: HandlerOptions = isModule(handler)
    ? { processes: own.concurrency ?? processes, jobsPerProcess, importTimeout }
    : { concurrency };
  return { ...shared, ...slots, ...own, ...(shared.tags && { tags: { ...shared.tags, ...own.tags } }) };
}

/** Returns only the declared settings, because the node adds the defaults. */
export function settingsOf({ kind, options }: Declared): QueueSettings {
  const given = Object.fromEntries(Object.entries(options).filter(([name]) => queueNames.includes(name)));
  if (kind === "topic") return { topic: true, ...given };
  if (kind === "limiter") return { limiter: true, ...given };
  return withNames({
    ...given,
    ...(options.onDead && { onDead: options.onDead.name }),
    ...(typeof options.limitedBy === "object" && { limitedBy: options.limitedBy.name }),
    ...(options.on && { topics: options.on }),
  });
}

/** Returns the declarations as the API and `fastqueue apply` take them. */
export function exportOf(app: string, all: readonly Declared[]): { queues: object[]; schedules?: object[]; remote?: string[] } {
  const own = all.filter(({ kind }) => kind !== "remote");
  const queues = own.map(({ name, settings, options }) => ({
    name,
    app: partOf(app),
    if_exists: options.ifExists,
    ...snakeCase(settings),
  }));
  const message = { MessageBody: "null", MessageDeduplicationId: "cron", IfExists: "ignore" };
  const schedules = own.flatMap(({ name, options: { cron, timeZone = "UTC" } }) =>
    cron ? [{ name, queue: name, cron, time_zone: timeZone, message }] : [],
  );
  const remote = all.filter(({ kind }) => kind === "remote").map(({ name }) => name);
  return { queues, ...(schedules.length > 0 && { schedules }), ...(remote.length > 0 && { remote }) };
}
