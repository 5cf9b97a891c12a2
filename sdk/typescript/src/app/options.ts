import type { Client } from "../client.js";
import type { Lifespan } from "../lifespan.js";
import type { IfExists } from "../message.js";
import type { Module } from "../module.js";
import type { GivenSettings } from "../queue-settings.js";
import type { Schema } from "../values/schema.js";
import type { HandlerOptions, WorkerOptions } from "../work-options.js";
import type { Dead } from "./dead.js";
import type { AppLimiter } from "./limiter.js";

type NoSetting = "topic" | "topics" | "onDead" | "limiter" | "limitedBy" | "paused" | "deleteWhenIdle" | "visibilityTimeout";
type JobSettings = Omit<GivenSettings, NoSetting> & HandlerOptions & MemberOptions;
type Limit = "maxLeased" | "maxLeasedPerGroup" | "maxPerSecond" | "maxPerPeriod" | "maxPerPeriodPerGroup" | "ratePeriod";
type TopicSettings = Pick<GivenSettings, "fifo" | "maxMessageBytes" | "tags" | "labels" | (keyof GivenSettings & `dedup${string}`)>;

interface MemberOptions {
  /** A limiter from `app.limiter`, or the full name of one. An empty name means none. Default: none. */
  limitedBy?: string | AppLimiter;
}

/** Each limit applies to all members of the limiter together. */
export interface LimiterOptions extends Pick<GivenSettings, Limit | "tags"> {}

/** The settings are defaults for all jobs of the App. */
export interface AppOptions extends JobSettings {
  /** The way to the cluster. Default: a client that reads the environment at the first request. */
  client?: Client | undefined;
  /** Runs before the first job of a worker. As the default export of a module, it also runs in child processes. Default: none. */
  lifespan?: Lifespan | Module | undefined;
}

interface PayloadOptions<In, Sent> {
  /** A schema, such as one of Zod, that checks each payload at the send and in the worker. Default: none. */
  payload?: Schema<Sent, In>;
  /** Returns the deduplication key. A job also needs `ifExists` or `debounce`, and a topic `deduplicationWindow`. Default: none. */
  key?: (data: NoInfer<Sent>) => string | number | bigint;
  /** Returns the group, such as the customer. Groups share the workers fairly. Default: none. */
  group?: (data: NoInfer<Sent>) => string | number | bigint;
}

export interface TopicOptions<In = unknown, Sent = In> extends PayloadOptions<In, Sent>, TopicSettings {}

export interface RemoteOptions<In = unknown, Returned = unknown, Sent = In, Out = Returned> extends PayloadOptions<In, Sent> {
  /** A schema for the result. A job whose result does not fit is dead. Default: none. */
  result?: Schema<Returned, Out>;
  /** What a send does if a job has the same key. "once" remembers a key for a day. Default: none. */
  ifExists?: IfExists;
  /** Runs only the newest job of a key, after this many seconds without another send. Default: none. */
  debounce?: number;
}

export interface JobOptions<In = unknown, Returned = unknown, Sent = In, Out = Returned>
  extends RemoteOptions<In, Returned, Sent, Out>,
    JobSettings {
  /** Sends the job with the payload null at these times, such as "0 2 * * *". Runs do not overlap. Default: none. */
  cron?: null extends NoInfer<Sent> ? string : never;
  /** The time zone of `cron`, such as "Europe/Berlin". Default: UTC. */
  timeZone?: string;
  /** Topics, or their full names, whose messages the job gets. Their schema is the default of `payload`. Default: none. */
  on?: readonly (string | { name: string; schema: Schema<Sent, In> | undefined })[];
  /** A declared job that runs for each job that dies. Default: none. */
  onDead?: { name: string; send: (data: Dead<NoInfer<Sent>>) => unknown };
}

export interface BatchOptions {
  /** The most jobs in one call, from 1 to 1,000. */
  size: number;
  /** Seconds from the first job until a batch begins that is not full, up to 60. Default: 0.5. */
  wait?: number | undefined;
  /** Each batch has the jobs of one group only, or only jobs without a group. Default: false. */
  byGroup?: boolean | undefined;
  /** How many batches run at a time, outside the worker's shared slots. Default: 2. */
  concurrency?: number | undefined;
  /** A worker with middleware needs [] here, because batches run without it. Default: none. */
  middleware?: readonly [] | undefined;
}

export interface AppWorkOptions extends WorkerOptions {
  /** The jobs to run, or their names. Default: all. */
  only?: readonly (string | { name: string })[] | undefined;
  /** Serves GET /health and GET /ready on this port of all interfaces. Default: none. */
  healthPort?: number | undefined;
  /** For `node --watch`: a stop returns running jobs at once, and a node on loopback is synced. Default: false. */
  reload?: boolean | undefined;
}

export interface AppCheckOptions extends Pick<WorkerOptions, "middleware"> {
  /** How many waiting jobs of each type are replayed, and how many others with steps, but at least one for each wait. Default: 100. */
  sample?: number | undefined;
}
