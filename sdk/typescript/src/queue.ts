import { BatchError, sendEntries } from "./batch.js";
import { checkKey, checkName, checkOptions } from "./check.js";
import { Codec, type Schema } from "./codec.js";
import { FastQueueError, hasCode, invalid } from "./errors.js";
import { camelCase, type Http, pathOf, snakeCase } from "./http.js";
import type { Job } from "./job.js";
import { JobHandle, type JobSource } from "./job-handle.js";
import { JobSet } from "./job-set.js";
import { type Entry, type Message, type SendOptions, toEntry } from "./message.js";
import { type QueueDetails, type QueueSettings, settingNames } from "./queue-settings.js";
import type { Logger, Settings } from "./settings.js";
import { Trace } from "./trace.js";
import { type WorkOptions, work } from "./work.js";

export interface QueueOptions<In = unknown, Out = unknown, Sent = In, Returned = Out> {
  /**
   * A schema, such as one of Zod, that checks each payload in the producer and in the worker.
   * A job whose payload does not fit is dead at once. Default: none, so nothing checks the type at run time.
   */
  payload?: Schema<Sent, In>;
  /** A schema that checks the result of each kept job. A job whose result does not fit is dead. Default: none. */
  result?: Schema<Returned, Out>;
  /**
   * Payloads and results are plain strings instead of JSON, like the bodies of "fastqueue send".
   * Producers and workers need the same value. Default: false.
   */
  text?: boolean;
}

/** @internal What the queues of a client share. */
export interface Connection {
  id: number;
  http: Http;
  settings: Settings;
  logger: Logger;
}

/** A job gets In, and its producer gets Out. Sent and Returned differ from them only if a schema transforms values. */
export class Queue<In = unknown, Out = unknown, Sent = In, Returned = Out> {
  readonly name: string;
  /** @internal */
  readonly payload: Codec;
  readonly #connection: Connection;
  readonly #source: JobSource;

  /** @internal */
  constructor(connection: Connection, name: string, options: QueueOptions<In, Out, Sent, Returned>) {
    checkOptions(options, ["payload", "result", "text"]);
    const isText = Boolean(options.text);
    this.name = checkName("The name of a queue", name);
    this.payload = new Codec("payload", isText, options.payload);
    this.#connection = connection;
    this.#source = { http: connection.http, path: pathOf("queue", name), result: new Codec("result", isText, options.result) };
  }

  /**
   * Creates the queue. An existing queue stays as it is, even if its settings differ.
   * By default, a queue holds 10,000 jobs, retries them forever, and keeps no results.
   */
  async create(settings: QueueSettings = {}): Promise<this> {
    checkOptions(settings, settingNames);
    try {
      const body = { ...snakeCase(settings), name: this.name };
      const { warning } = await this.#source.http.call<{ warning?: string }>({ method: "POST", path: "/queues", body, expect: "name" });
      if (warning) this.#connection.logger.warn(`fastqueue: queue ${this.name}: ${warning}`);
    } catch (error) {
      if (!hasCode(error, "queue_exists")) throw error;
    }
    return this;
  }

  /** Returns the settings, and the numbers of jobs in each state. */
  async details(): Promise<QueueDetails> {
    return camelCase(await this.#source.http.call({ method: "GET", path: pathOf("queues", this.name), expect: "name", isRead: true }));
  }

  /** Deletes the queue with its jobs. It returns false if there was none. */
  delete(): Promise<boolean> {
    return this.#source.http.delete({ method: "DELETE", path: pathOf("queues", this.name) }, "queue_not_found");
  }

  /** Sends a job. It is stored once, also if the request is retried. */
  send(data: Sent, options: SendOptions = {}): Promise<JobHandle<Out>> {
    return this.#traced(async (trace) => {
      const entry = await toEntry(this.payload, data, options);
      trace?.inject(entry);
      const [job] = await sendEntries<Out>(this.#source, [entry]);
      if (!(job instanceof JobHandle)) throw job;
      trace?.set("messaging.message.id", job.id);
      return job;
    });
  }

  /** Sends any number of jobs, with options for those that lack their own. If only some are stored, it throws BatchError. */
  sendMany(messages: Iterable<Message<Sent>>, options: SendOptions = {}): Promise<JobHandle<Out>[]> {
    return this.#traced(async (trace) => {
      const entries: Entry[] = [];
      for (const message of messages) {
        if (typeof message !== "object" || message === null || !("data" in message)) {
          throw invalid("sendMany takes objects with the field data, such as [{ data: 1 }, { data: 2, delay: 60 }].");
        }
        const { data, ...own } = message;
        const entry = await toEntry(this.payload, data, { ...options, ...own });
        trace?.inject(entry);
        entries.push(entry);
      }
      trace?.set("messaging.batch.message_count", entries.length);
      const jobs = await sendEntries<Out>(this.#source, entries);
      if (jobs.some((job) => job instanceof FastQueueError)) throw new BatchError(jobs);
      return jobs as JobHandle<Out>[];
    });
  }

  /** Returns the handle of a job, without a request. */
  job(id: string): JobHandle<Out>;
  /** Returns the handle of the job with a deduplication key, without a request. */
  job(name: {
    /** It names its job only while it is taken. */
    key: string;
    /** The group of the job, which a queue with deduplicatePerGroup needs. Default: none. */
    group?: string;
  }): JobHandle<Out, undefined>;
  job(name: string | { key: string; group?: string }): JobHandle<Out, string | undefined> {
    if (typeof name !== "object") return new JobHandle(this.#source, { MessageId: checkName("The ID of a job", name) });
    checkOptions(name, ["key", "group"]);
    return new JobHandle(this.#source, { MessageDeduplicationId: checkKey(name.key), MessageGroupId: name.group });
  }

  /**
   * Creates or updates a schedule, which sends a job at the times of `cron`, such as "15 2 * * *".
   * All queues share the names of schedules. The job has up to 16 KiB.
   */
  async schedule(
    name: string,
    cron: string,
    data: Sent,
    options: Omit<SendOptions, "at" | "set"> & {
      /** The time zone of `cron`, such as "Europe/Berlin". Default: UTC, and not the zone of this machine. */
      timeZone?: string;
    } = {},
  ): Promise<void> {
    const path = pathOf("schedules", checkName("The name of a schedule", name));
    const { timeZone = "UTC", ...others } = options;
    const body = { cron, time_zone: timeZone, queue: this.name, message: await toEntry(this.payload, data, others) };
    try {
      await this.#source.http.call({ method: "POST", path: "/schedules", body: { name, ...body }, expect: "name" });
    } catch (error) {
      if (!hasCode(error, "schedule_exists")) throw error;
      await this.#update(path, body);
    }
  }

  /** Deletes a schedule. It returns false if there was none. */
  async unschedule(name: string): Promise<boolean> {
    const path = pathOf("schedules", checkName("The name of a schedule", name));
    return this.#source.http.delete({ method: "DELETE", path }, "schedule_not_found");
  }

  /**
   * Creates a set that sends `data` to this queue at its end, even if members have failed. Without data, it only counts.
   * Seal it after the last member, or it expires after a day. Its name stays taken for 7 days after its end.
   */
  async createSet(name: string, data?: Sent, options: Omit<SendOptions, "at" | "set" | "key"> = {}): Promise<JobSet> {
    const set = new JobSet(this.#source.http, name);
    const message = data === undefined ? undefined : await toEntry(this.payload, data, options);
    try {
      await this.#source.http.call({ method: "POST", path: "/sets", body: { name, queue: this.name, message }, expect: "name" });
    } catch (error) {
      if (!hasCode(error, "set_exists") || error.outcome !== "unknown") throw error; // else an earlier attempt has created it
    }
    return set;
  }

  /**
   * Runs jobs until SIGTERM, SIGINT or options.signal. It fails if the credential is rejected or the queue is missing.
   * A job can run twice. If the handler throws, the settings of the queue decide on the next attempt.
   */
  work(handler: (job: Job<In>) => Returned | PromiseLike<Returned>, options: WorkOptions = {}): Promise<void> {
    const task = { queue: this.name, payload: this.payload, result: this.#source.result, handler: handler as (job: Job) => unknown };
    return work(this.#connection, task, options);
  }

  async #traced<T>(send: (trace: Trace | undefined) => Promise<T>): Promise<T> {
    const trace = Trace.ofSend(this.name);
    if (!trace) return send(undefined);
    try {
      return await trace.run(() => send(trace));
    } catch (error) {
      trace.fail(error);
      throw error;
    } finally {
      trace.end();
    }
  }

  /** Processes that start together update the same schedule at the same time. */
  async #update(path: string, body: object): Promise<void> {
    for (let left = 10; ; left--) {
      try {
        await this.#source.http.call({ method: "PATCH", path, body, expect: "name" });
        return;
      } catch (error) {
        if (left === 0 || !hasCode(error, "schedule_changed")) throw error;
      }
    }
  }
}
