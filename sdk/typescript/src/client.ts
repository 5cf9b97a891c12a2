import { type Erased, erase } from "./erasure.js";
import type { JobFilter } from "./job-filter.js";
import { JobSet } from "./job-set.js";
import { Combiner } from "./net/combiner.js";
import { Http } from "./net/http.js";
import { type Connection, Queue, type QueueOptions } from "./queue.js";
import { count, type FoundJob, find, type JobCounts, jobsWith } from "./search.js";
import { type ClientOptions, readSettings } from "./settings.js";
import type { Saved } from "./steps/step.js";

let clients = 0;

/** The way to a cluster. It connects when it is first used, and needs no closing. */
export class Client {
  readonly #connection: Connection;

  /** By default, the client uses FASTQUEUE_URL and FASTQUEUE_API_KEY. */
  constructor(options?: ClientOptions);
  /** `url` has one or more addresses of nodes. By default, the client uses FASTQUEUE_API_KEY. */
  constructor(url: ClientOptions["url"], options?: Omit<ClientOptions, "url">);
  constructor(first?: ClientOptions | ClientOptions["url"], second?: ClientOptions) {
    const isUrl = first === undefined || typeof first === "string" || Array.isArray(first) || first instanceof URL;
    const options = (isUrl ? { url: first, ...second } : first) as ClientOptions;
    const settings = readSettings(options);
    const http = new Http(settings);
    this.#connection = { id: ++clients, http, combiner: new Combiner(http), settings, logger: options.logger ?? console };
  }

  /** Returns a queue of plain strings, without a request. Call `create` if it may not exist. */
  queue<In = string, Out = string, Sent = In, Returned = unknown>(
    name: string,
    options: QueueOptions<In, Out, Sent, Returned> & {
      /** Payloads and results are plain strings instead of JSON. Producers and workers need the same value. */
      text: true;
    },
  ): Queue<In, Out, Sent, Returned>;
  /** Returns a queue without schemas and without a request. Its results are JSON, in which a Date is a string. */
  queue<In = unknown, Out = unknown>(name: string): Queue<In, Saved<Out>, In, Out>;
  /** Returns a queue whose payloads and results are JSON, without a request. Call `create` if it may not exist. */
  queue<In = unknown, Out = unknown, Sent = In, Returned = Out>(
    name: string,
    options?: QueueOptions<In, Out, Sent, Returned>,
  ): Queue<In, Out, Sent, Returned>;
  queue(name: string, options: QueueOptions = {}): Queue {
    return new Queue(this.#connection, name, options);
  }

  /** Returns whichever set has this name, without a request. The handle from `createSet` never means a later set. */
  set(name: string): JobSet {
    return new JobSet(this.#connection.http, name);
  }

  /** Returns the jobs with this key or ID, also dead and kept ones, from all queues that the caller may see. */
  find(
    key: string,
    options: {
      /** A queue with deduplicatePerGroup is searched only with the group of the job. Default: none. */
      group?: string | undefined;
    } = {},
  ): Promise<FoundJob[]> {
    return find(this.#connection.http, key, options);
  }

  /** Yields the open and finished jobs that match, oldest first, from all queues with the `receive` permission. It reads as you iterate. */
  jobs(filter: JobFilter = {}): AsyncGenerator<FoundJob, void> {
    return jobsWith(this.#connection.http, filter);
  }

  /** Counts what `jobs` would yield, up to 10,000. */
  count(filter: JobFilter = {}): Promise<JobCounts> {
    return count(this.#connection.http, filter);
  }

  /**
   * Deletes a customer's schedules, open jobs and finished jobs. It is safe to repeat.
   * If anything must stay, such as a job with compensations, it deletes the rest and throws ErasureIncompleteError.
   */
  erase(selection: {
    /** The group of the customer's jobs and schedules. */
    group: string;
    /** The beginning of the names of the queues. Default: all queues. */
    prefix?: string;
  }): Promise<Erased> {
    return erase(this.#connection.http, selection);
  }

  /** Closes idle connections. Calls and workers go on. */
  close(): void {
    this.#connection.http.close();
  }
}
