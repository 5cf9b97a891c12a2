import { ConflictError, invalid } from "./errors.js";

/** The settings of a queue. Times are whole seconds. */
export interface QueueSettings {
  /**
   * The number of jobs that the queue holds, up to 100,000,000. Default: 10,000.
   * Delayed and dead jobs count, too, and a send to a full queue throws QueueFullError.
   */
  maxLength?: number;
  /**
   * Seconds for which a received job is leased, up to 12 hours. Default: 30.
   * Workers of this library ignore it, and use the option of `work` with the same name.
   */
  visibilityTimeout?: number;
  /**
   * A job is dead when this many attempts have failed, up to 1,000. An expired lease is a failed attempt, too.
   * Default: 0, which retries forever.
   */
  maxAttempts?: number;
  /** Seconds between the first failed attempt and the next one, up to a day. It doubles with each attempt. Default: 1. */
  retryDelay?: number;
  /**
   * Seconds at which the retry delay stops doubling, up to a day. Jitter adds up to 25 %.
   * Default: 300, or retryDelay if that is longer.
   */
  maxRetryDelay?: number;
  /**
   * The queue to which jobs move when they die. They are ready there, so its workers run them.
   * If it is full or missing, they stay dead in their own queue. Default: none.
   */
  deadLetterQueue?: string;
  /**
   * Jobs that die into this queue count their attempts from zero again. Set it on the dead-letter queue, not on their own.
   * Default: false, so the earlier attempts count towards maxAttempts here.
   */
  freshAttempts?: boolean;
  /** Seconds until a job without its own delay is ready, up to 900. It must be shorter than retention. Default: 0. */
  delay?: number;
  /**
   * Jobs expire this many seconds after their send, even if they are delayed or running. Dead jobs stay.
   * From 60 seconds to ten years. Default: 0, which means never.
   */
  retention?: number;
  /** Seconds for which a receive over HTTP waits for a job, up to 20. Workers of this library ignore it. Default: 0. */
  waitTime?: number;
  /** The largest size of a payload with its attributes, from 1,024 bytes. Default: 1,048,576, which is also the maximum. */
  maxMessageBytes?: number;
  /** Workers get no new jobs. Producers can still send, and jobs still expire. Default: false. */
  paused?: boolean;
  /** The number of jobs that all workers together can hold at a time. Default: 1,000,000, which is also the maximum. */
  maxLeased?: number;
  /** Like maxLeased, for each group. It does not limit jobs without a group. Default: 0, which means no limit. */
  maxLeasedPerGroup?: number;
  /**
   * The rate limit: jobs that all workers together get in one second, up to 1,000,000. They can all begin at once.
   * Default: 0, which means no limit.
   */
  maxPerSecond?: number;
  /**
   * Jobs that all workers together get in any stretch of ratePeriod, up to 1,000,000,000.
   * Retries count, too, and all can begin at once. Default: 0, which means no limit.
   */
  maxPerPeriod?: number;
  /**
   * Like maxPerPeriod, for each group. A group at its limit holds up no other, and jobs without a group have no limit.
   * Default: 0, which means no limit.
   */
  maxPerPeriodPerGroup?: number;
  /** Seconds for maxPerPeriod and maxPerPeriodPerGroup, from 1 to a day. It does not change maxPerSecond. Default: 60. */
  ratePeriod?: number;
  /**
   * The jobs of each group run one after the other, and a failing one holds up its group until it is dead.
   * Each job needs a group, and cannot have priority, delay or at. This setting can never change. Default: false.
   */
  fifo?: boolean;
  /**
   * Seconds after a send for which its key is taken, whether or not the job has ended, up to 7 days.
   * With 0, the key is taken until the job has ended. Default: 300.
   */
  deduplicationWindow?: number;
  /** A hash of the payload is the key of jobs without one. It needs fifo. Default: false. */
  deduplicateContent?: boolean;
  /** Each group has its own keys, so `job({ key })` also needs the group. It needs fifo. Default: false. */
  deduplicatePerGroup?: boolean;
  /**
   * Seconds for which a job without the option keep stays with its result after its end, up to 30 days.
   * Default: 0, so such jobs have no result.
   */
  keepFinished?: number;
  /**
   * The number of finished jobs that stay, up to 100,000,000. Above it, the oldest ones are deleted early.
   * Default: 1,000,000.
   */
  maxFinished?: number;
  /**
   * The queue stores nothing, and gives a copy of each job to each queue that has it in `topics`. It can have only
   * fifo, maxMessageBytes, tags and the settings for deduplication. This setting can never change. Default: false.
   */
  topic?: boolean;
  /** The names of the topics of whose jobs the queue gets copies. Default: none. */
  topics?: string[];
  /**
   * The queue is deleted with its jobs when it has had no consumer for this many seconds, from 10 to 7 days.
   * `work` then throws NotFoundError. This setting can never change. Default: 0, so the queue is permanent.
   */
  deleteWhenIdle?: number;
  /** Up to 50 names and values by which operators find the queue. Default: none. */
  tags?: Record<string, string>;
  /** Attributes that have an effect only for clients of Amazon SQS. Default: none. */
  sqsAttributes?: Record<string, string>;
}

/** What `create` and `update` take. */
export interface GivenSettings extends Omit<QueueSettings, "deadLetterQueue" | "topics"> {
  /**
   * The queue to which jobs move when they die, or its name. They are ready there, so its workers run them.
   * If it is full or missing, they stay dead in their own queue. Default: none.
   */
  deadLetterQueue?: string | { name: string };
  /**
   * Up to 100 existing topics or their names, of whose later jobs the queue gets copies. Each needs the right receive.
   * If the caller also manages the topic and the queue is permanent, a send to the topic fails while the queue is full.
   * Otherwise the queue misses that job. `update` replaces the whole list. Default: none.
   */
  topics?: readonly (string | { name: string })[];
}

/** What `update` takes. */
export interface QueueUpdate extends Omit<GivenSettings, "fifo" | "topic" | "deleteWhenIdle"> {
  /** Queues or their names, whose subscriptions to this topic end. They keep their jobs. Default: none. */
  removeSubscribers?: readonly (string | { name: string })[];
  /**
   * Those of `topics` whose jobs the queue misses while it is full, even if the caller manages the topic.
   * It needs a cluster of version 0.5. Default: none.
   */
  nonblockingTopics?: readonly (string | { name: string })[];
}

/** @internal Replaces queues by their names. */
export function withNames(given: GivenSettings & QueueUpdate): QueueSettings {
  const queue = given?.deadLetterQueue;
  let settings = typeof queue === "object" && queue?.name ? { ...given, deadLetterQueue: queue.name } : given;
  for (const setting of ["topics", "removeSubscribers", "nonblockingTopics"] as const) {
    if (given?.[setting] != null) settings = { ...settings, [setting]: namesOf(setting, given[setting]) };
  }
  return settings as QueueSettings;
}

/** Returns the names as the cluster stores them. */
function namesOf(setting: string, queues: unknown): string[] {
  const names = Array.isArray(queues) ? queues.map((one) => one?.name ?? one) : undefined;
  if (names?.every((name) => typeof name === "string")) return [...new Set(names)].sort();
  throw invalid(`${setting} must be an array of queues or their names, such as ["orders.paid"].`);
}

type Level3Setting = "maxPerPeriod" | "maxPerPeriodPerGroup" | "ratePeriod" | "freshAttempts" | "topic" | "topics" | "deleteWhenIdle";

/** A queue that gets the jobs of a topic. */
export interface Subscriber {
  queue: string;
  /** A send to the topic fails if the queue cannot take its copy. Otherwise the queue misses it. */
  blocking: boolean;
  /** The queue has deleteWhenIdle. */
  temporary: boolean;
}

/** The settings of a queue, and its jobs by state. Nodes of 0.3 lack the optional settings. */
export interface QueueDetails extends Required<Omit<QueueSettings, Level3Setting>>, Pick<QueueSettings, Level3Setting> {
  name: string;
  /** All jobs that are not finished. */
  messageCount: number;
  ready: number;
  leased: number;
  delayed: number;
  /** The delayed jobs that wait for a time, a signal or children. Nodes of version 0.3 do not report it. */
  waiting?: number;
  dead: number;
  finished: number;
  oldestMessageAge: number;
  /** The jobs that a topic has accepted. */
  published?: number;
  /** The jobs of a topic that found no subscriber. */
  unheard?: number;
  /** The subscribers of a topic, by name. */
  subscribers?: Subscriber[];
  /** The topics of a subscriber whose sends fail if it cannot take its copy. */
  blocksTopics?: string[];
  /** The jobs of its other topics that a subscriber could not take. A topic counts those of its temporary subscribers. */
  missed?: number;
  /** Names settings that contradict each other. */
  warning?: string;
}

/** @internal Nodes ignore unknown settings of a new queue, so the client checks the names. */
export const settingNames = Object.keys({
  maxLength: true,
  visibilityTimeout: true,
  maxAttempts: true,
  retryDelay: true,
  maxRetryDelay: true,
  deadLetterQueue: true,
  freshAttempts: true,
  delay: true,
  retention: true,
  waitTime: true,
  maxMessageBytes: true,
  paused: true,
  maxLeased: true,
  maxLeasedPerGroup: true,
  maxPerSecond: true,
  maxPerPeriod: true,
  maxPerPeriodPerGroup: true,
  ratePeriod: true,
  fifo: true,
  deduplicationWindow: true,
  deduplicateContent: true,
  deduplicatePerGroup: true,
  keepFinished: true,
  maxFinished: true,
  topic: true,
  topics: true,
  deleteWhenIdle: true,
  tags: true,
  sqsAttributes: true,
} satisfies Record<keyof QueueSettings, true>);

/** @internal Older clusters ignore these. */
export const level3Settings: string[] = [
  "maxPerPeriod",
  "maxPerPeriodPerGroup",
  "ratePeriod",
  "freshAttempts",
  "topic",
  "topics",
  "deleteWhenIdle",
  "removeSubscribers",
] satisfies (Level3Setting | keyof QueueUpdate)[];

/** @internal Throws if jobs would not reach their subscribers. After a mere warning, they would be lost. */
export function checkTopics(queue: string, given: QueueSettings, { topic, topics = [] }: QueueSettings): void {
  const conflict = (text: string) => new ConflictError({ code: "queue_exists", status: 409, detail: `The queue ${queue} exists, ${text}` });
  if (given.topic && !topic) throw conflict("and cannot become a topic. Delete it, or choose another name.");
  const missing = given.topics?.filter((name) => !topics.includes(name)) ?? [];
  if (missing.length === 0) return;
  const all = JSON.stringify([...topics, ...missing]);
  throw conflict(`and does not subscribe to ${missing.join(", ")}. Subscribe with queue.update({ topics: ${all} }).`);
}

/** @internal Describes the given settings that a queue does not have. It can have more tags than the given ones. */
export function differences(given: QueueSettings, actual: QueueSettings): string[] {
  return Object.entries(given).flatMap(([name, value]) => {
    let has = actual[name as keyof QueueSettings];
    if (value == null || has === undefined) return [];
    if (typeof has === "object" && !Array.isArray(has)) {
      const tags = has;
      has = Object.fromEntries(Object.keys(value).map((tag) => [tag, tags[tag] ?? ""]));
    }
    return JSON.stringify(has) === JSON.stringify(value) ? [] : [`${name} is ${JSON.stringify(has)}, not ${JSON.stringify(value)}`];
  });
}
