import { addToRecordings } from "../actions.js";
import { labelOf } from "../check.js";
import type { Client } from "../client.js";
import {
  type CustomerSchedule,
  checkSchedule,
  checkScheduleId,
  type ScheduleFilter,
  type ScheduleId,
  type ScheduleOptions,
} from "../customer-schedule.js";
import type { BatchHandler } from "../engine/batch-call.js";
import type { BatchPlan } from "../engine/protocol.js";
import type { QueueParts } from "../engine/work.js";
import { hasCode, invalid } from "../errors.js";
import type { JobHandle } from "../job-handle.js";
import type { SharedLifespan } from "../lifespan.js";
import { checkMessage, checkSharedKey, encodeEntry, type Message, type SendOptions, toEntry } from "../message.js";
import { isDryRun } from "../net/dry-run.js";
import { prepareRow } from "../outbox-table.js";
import type { OutboxTransaction } from "../outbox-transaction.js";
import { origin, toOutgoing } from "../outgoing.js";
import type { Queue } from "../queue.js";
import type { QueueSettings } from "../queue-settings.js";
import type { ReturnFields } from "../run-protocol.js";
import { describeSent } from "../test-send.js";
import { Trace } from "../trace.js";
import { Codec } from "../values/codec.js";
import type { Schema } from "../values/schema.js";
import type { Stored } from "../values/types.js";
import type { Warn } from "../warnings.js";
import { attributesOf, type Dead } from "./dead.js";
import { handleOfKey, type KeyHandle } from "./key-handle.js";
import type { JobOptions } from "./options.js";
import { type OutboxOptions, rowOf } from "./outbox.js";
import { record, recordings } from "./recording.js";

/** @internal What a declaration needs of its App. */
export interface Owner {
  lifespan: SharedLifespan;
  warn: Warn;
  client(): Client;
  hasOwnClient: boolean;
  /** Tells the running workers that a job type has got its handler. */
  offer(job: Declared): void;
  whenReady(queue: string, outdated?: Promise<void>): Promise<void>;
}

class PayloadCodec extends Codec {
  override encode(value: unknown): Stored | Promise<Stored> {
    return super.encode(value ?? null);
  }
}

/** What jobs and topics have in common. Its type parameters are those of Queue. */
export class Declared<In = unknown, Out = unknown, Sent = In> {
  /** The full name of the queue. */
  readonly name: string;
  /** @internal */
  readonly kind: "job" | "topic" | "remote" | "limiter";
  /** @internal */
  readonly options: JobOptions;
  /** @internal */
  readonly payload: Codec;
  /** @internal */
  readonly result: Codec;
  /** @internal */
  settings: QueueSettings = {};
  /** @internal */
  handler: unknown;
  /** @internal */
  batch: { plan: BatchPlan; handler: BatchHandler; skipsMiddleware: boolean } | undefined;
  /** @internal It has a schema from deadOf, or is the target of an onDead. */
  takesDead: boolean;
  /** @internal */
  readonly owner: Owner;
  #link: { client: Client; queue: Queue } | undefined;

  /** @internal */
  constructor(owner: Owner, kind: Declared["kind"], name: string, options: JobOptions) {
    this.owner = owner;
    this.kind = kind;
    this.name = name;
    this.options = options;
    this.takesDead = "isDead" in Object(options.payload);
    this.payload = new PayloadCodec("payload", false, options.payload, { isPartial: kind === "remote" });
    this.result = new Codec("result", false, options.result);
  }

  /** The plain queue, which applies no key or group. `queue.job(id)` finds a job by its ID. */
  get queue(): Queue<In, Out, Sent> {
    const client = this.owner.client();
    if (this.#link?.client !== client) {
      this.#link = { client, queue: client.queue(this.name, { result: this.options.result }) };
      this.#link.queue.payload = this.payload;
    }
    return this.#link.queue as Queue<In, Out, Sent>;
  }

  /** Sends a job, and creates the App's queues if they are missing. Options override declared ones. */
  async send(data: Sent, options: SendOptions = {}): Promise<JobHandle<Out>> {
    if (recordings.size > 0) return record(await toOutgoing(this, data, options));
    const all = this.optionsFor(data, options);
    return await this.sendWith((queue) => queue.send((data ?? null) as Sent, all));
  }

  /** Like `send` for any number of jobs. If only some are stored, it throws BatchError. */
  async sendMany(messages: Iterable<Message<Sent>>, options: SendOptions = {}): Promise<JobHandle<Out>[]> {
    const all = Array.from(messages, (message) => {
      const { data = null as Sent, ...own } = checkMessage(message);
      return { data, ...this.optionsFor(data, { ...options, ...own }) };
    });
    if (recordings.size === 0) return await this.sendWith((queue) => queue.sendMany(all, options));
    const entries = await Promise.all(all.map(({ data, ...own }) => toOutgoing(this, data, own)));
    checkSharedKey(entries, options?.key);
    return entries.map(record<Out>);
  }

  /** Inserts a job in the PostgreSQL transaction of `db`, and `fastqueue relay` sends it after the commit. */
  async sendToOutbox(db: OutboxTransaction, data: Sent, options: OutboxOptions = {}): Promise<void> {
    const { table, ...others } = options;
    await Trace.send(this.name, async (trace) => {
      // Nothing is awaited before the insert, because a ROLLBACK could overtake it.
      const all = this.optionsFor(data, others);
      const entry = encodeEntry(this.payload, data, all);
      if (entry instanceof Promise) {
        await entry;
        throw invalid(
          `sendToOutbox of ${this.name} needs a synchronous schema, or the row could outlast a rollback. Make asynchronous checks first.`,
        );
      }
      trace?.inject(entry);
      const insert = prepareRow({ db, table, queue: this.name, method: "sendToOutbox" }, rowOf(entry));
      if (recordings.size > 0) record({ ...entry, [origin]: { target: this, options: all } });
      else if (!isDryRun()) await insert();
    });
  }

  /** @internal Adds the declared options to those of a send. */
  optionsFor(data: unknown, given: SendOptions, isChild = false): SendOptions {
    const { key, group, debounce, ifExists = debounce ? "replace" : undefined } = this.options;
    const options = { ...given };
    if (group) options.group ??= this.#label("group", data);
    if (this.takesDead && Object(data).id && "payload" in Object(data)) options.attributes = attributesOf(data as Dead, given.attributes);
    if (isChild) return options;
    if (key) options.key ??= this.#label("key", data);
    if (ifExists) options.ifExists ??= ifExists;
    if (this.options.cron && data == null && options.key == null) {
      options.key = "cron"; // no overlap with a planned run
      options.ifExists ??= "ignore";
    }
    if (options.key != null && !options.ifExists && this.kind !== "topic") {
      throw invalid(`${this.name}: a key needs ifExists, such as "once", "ignore" or "replace".`);
    }
    if (debounce && !options.at) options.delay ??= debounce;
    return options;
  }

  /** @internal Only a job type from `app.define` can lack its handler. */
  requireHandler(): unknown {
    if (this.handler) return this.handler;
    throw invalid(`${this.name} has no handler. Call its method handle first. A worker can also leave the job out with the option only.`);
  }

  /** @internal It has no connection, because tests and child processes need none. */
  get parts(): Omit<QueueParts, "connection"> {
    return {
      queue: this.name,
      payload: this.payload,
      result: this.result,
      app: { batchHandler: this.batch?.handler, claim: this.options.key && this.#claim.bind(this) },
    };
  }

  #claim(data: unknown): ReturnFields {
    const { ifExists = "replace", debounce = 0 } = this.options;
    const Claim = { MessageDeduplicationId: "", IfExists: ifExists };
    try {
      Claim.MessageDeduplicationId = this.#label("key", data);
    } catch {
      // A payload without a key has no duplicates.
    }
    return { Claim, DelaySeconds: Math.ceil(debounce) };
  }

  #label(option: "key" | "group", data: unknown): string {
    const input = this.payload.inputOf(data); // a forwarded payload keeps its key
    try {
      return labelOf(`The ${option} of ${this.name}`, this.options[option]?.((input instanceof Promise ? data : input) ?? null));
    } catch (error) {
      // A wrong payload is the likelier cause, so a synchronous schema throws its error first.
      Promise.resolve(this.payload.encode(data)).catch(() => {});
      throw error;
    }
  }

  /** @internal Makes a write after it has created the App's queues, if they are missing. */
  async sendWith<T>(send: (queue: Queue<In, Out, Sent>) => Promise<T>): Promise<T> {
    const ready = this.kind === "remote" ? undefined : this.owner.whenReady(this.name);
    if (ready) await ready;
    try {
      return await send(this.queue);
    } catch (error) {
      if (!hasCode(error, "queue_not_found") || error.outcome === "unknown") throw error;
      if (!ready)
        throw Object.assign(error, { message: `The queue ${this.name} of a remote job is missing. Start its worker, or run its sync.` });
      await this.owner.whenReady(this.name, ready);
      return send(this.queue);
    }
  }
}

/** A job type from `app.job` or `app.remote`. Give it to `job.send`, `job.call` or `job.callMany`. */
export class AppJob<In = unknown, Out = unknown, Sent = In> extends Declared<In, Out, Sent> {
  /** Returns the handle of the open job with this key, or else of the newest finished one. */
  job(key: string | number | bigint): KeyHandle<Out> {
    return handleOfKey<Out>(this, labelOf("The key", key));
  }

  /**
   * Creates or replaces the schedule of one customer, which sends `data` at the times of `cron` with the declared key and group.
   * The job type needs `maxSchedules`. The payload and the attributes have up to 1 KiB.
   */
  async scheduleFor(id: ScheduleId, cron: string, data: Sent, options: ScheduleOptions = {}): Promise<void> {
    const { send, ...schedule } = checkSchedule(id, cron, options);
    // The key of the job type's own cron would let one customer's job suppress all others.
    const all = this.options.cron && send.key == null ? send : this.optionsFor(data, send);
    const payload = (data ?? null) as Sent;
    if (recordings.size === 0) return await this.sendWith((queue) => queue.scheduleFor(id, cron, payload, { ...options, ...all }));
    const job = { ...(await toEntry(this.payload, payload, all)), [origin]: { target: this, options: all } };
    addToRecordings({ queue: this.name, action: "schedule", ...schedule, job: describeSent(job) });
  }

  /** Deletes the schedule of one customer, and returns false if there was none. Jobs that it has sent stay. */
  async unscheduleFor(id: ScheduleId): Promise<boolean> {
    const action = { queue: this.name, action: "unschedule", id: checkScheduleId(id) } as const;
    return addToRecordings(action) || (await this.sendWith((queue) => queue.unscheduleFor(id)));
  }

  /** Yields the schedules from `scheduleFor` in the order of their IDs. This needs the `receive` permission. */
  async *schedules(filter: ScheduleFilter = {}): AsyncGenerator<CustomerSchedule<Sent>, void> {
    try {
      yield* this.queue.schedules(filter);
    } catch (error) {
      if (this.kind === "remote" || !hasCode(error, "queue_not_found")) throw error; // otherwise the first write creates the queue
    }
  }
}

/** A topic from `app.topic`. Each job that has it in `on` gets a copy of what you send. */
export class AppTopic<In = unknown, Sent = In> extends Declared<In, never, Sent> {
  /** The option `payload`. */
  readonly schema = this.options.payload as Schema<Sent, In> | undefined;
}
