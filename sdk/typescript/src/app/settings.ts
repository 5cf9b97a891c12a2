// Turns the options of a declaration into those of its queue, schedule and worker.

import { isModule } from "../module.js";
import { type QueueSettings, settingNames } from "../queue-settings.js";
import { withNames } from "../queue-setup.js";
import { type HandlerOptions, handlerOptionNames } from "../work-options.js";
import type { Declared } from "./declared.js";
import type { JobOptions } from "./options.js";

const day = 86_400;
const queueNames = settingNames.filter((name) => !/^(topics?|onDead|limiter|paused|deleteWhenIdle|visibilityTimeout)$/.test(name));
const topicSettings = settingNames.filter((name) => /^(fifo$|maxMessageBytes|tags|dedup)/.test(name));
const remote = ["payload", "result", "key", "group", "ifExists", "debounce"];

export const optionNames = {
  app: ["client", "lifespan", ...queueNames, ...handlerOptionNames],
  job: [...remote, "cron", "timeZone", "on", "onDead", ...queueNames, ...handlerOptionNames],
  topic: ["payload", "key", "group", ...topicSettings],
  limiter: ["maxLeased", "maxLeasedPerGroup", "maxPerSecond", "maxPerPeriod", "maxPerPeriodPerGroup", "ratePeriod", "tags"],
  remote,
};

export const tagName = "fastqueue.app";
export const tagOf = (app: string): string => `${app}/typescript`;

/** Processes are costly, so a module and a function do not share their defaults for slots. */
export function withDefaults(own: JobOptions, defaults: JobOptions, handler: unknown): JobOptions {
  const { concurrency = 10, processes, jobsPerProcess, importTimeout, ...shared } = defaults;
  const slots: HandlerOptions = isModule(handler)
    ? { processes: own.concurrency ?? processes, jobsPerProcess, importTimeout }
    : { concurrency };
  return { ...shared, ...slots, ...own, tags: { ...shared.tags, ...own.tags } };
}

export function settingsOf(app: string, { kind, options }: Declared): QueueSettings {
  const given = Object.fromEntries(Object.entries(options).filter(([name]) => queueNames.includes(name)));
  if (kind === "topic") return { topic: true, ...given };
  if (kind === "limiter") return { limiter: true, ...given };
  return withNames({
    maxLength: 1_000_000,
    keepFinished: day,
    maxAttempts: 20,
    maxRetryDelay: Math.max(3600, options.retryDelay ?? 0),
    ...(options.ifExists === "once" && { deduplicationWindow: day }),
    ...(options.onDead && { onDead: options.onDead.name }),
    ...given,
    ...(typeof options.limitedBy === "object" && { limitedBy: options.limitedBy.name }),
    topics: options.on ?? [],
    tags: { ...options.tags, [tagName]: tagOf(app) },
  });
}

/** A schedule with the field names of the API. */
export interface Schedule {
  name: string;
  queue: string;
  cron: string;
  time_zone: string;
  message: Record<string, unknown>;
  paused?: boolean;
}

export function scheduleOf({ name, options: { cron, timeZone = "UTC" } }: Declared): Schedule | undefined {
  const message = { MessageBody: "null", MessageDeduplicationId: "cron", IfExists: "ignore" };
  return cron ? { name, queue: name, cron, time_zone: timeZone, message } : undefined;
}
