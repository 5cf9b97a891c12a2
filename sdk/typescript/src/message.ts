import { checkKey, checkName, checkNumber, checkOptions, checkText } from "./check.js";
import { invalid } from "./errors.js";
import { restore, type Stored, write } from "./values/types.js";

interface Encoder {
  hasSchema: boolean;
  encode(value: unknown): Stored | Promise<Stored>;
}

export const maxMessageBytes = 1 << 20;
export const maxAttributes = 10;
/** @internal This attribute has the types of a payload. */
export const typesAttribute = "fastqueue.meta";

export type IfExists = "ignore" | "replace" | "update" | "once" | "signal";

/** The options of a job. Times are seconds, and are rounded up. */
export interface SendOptions {
  /**
   * Seconds until the job is ready, up to ten years. It must be shorter than the retention of the queue.
   * FIFO queues reject it. Default: the delay of the queue.
   */
  delay?: number | undefined;
  /**
   * The time at which the job is ready, instead of delay. One in the past means now.
   * FIFO queues, schedules and the job of a set reject it. Default: none.
   */
  at?: Date | undefined;
  /**
   * From -9 to 9. Higher ones run first, and the others wait as long as there are any.
   * FIFO queues take only 0. Default: 0.
   */
  priority?: number | undefined;
  /**
   * The customer or order of the job, in up to 128 bytes. Groups share the workers fairly.
   * A FIFO queue needs a group, and runs each one in order. Default: none.
   */
  group?: string | undefined;
  /**
   * The deduplication key, in up to 128 bytes. While it is taken, a send stores nothing and returns the first job.
   * Most queues free it 5 minutes after the send, whether or not the job has ended (deduplicationWindow). Default: none.
   */
  key?: string | undefined;
  /**
   * What happens if a job with this key has not ended. The deduplication window then plays no part.
   * "ignore" stores nothing. "replace" cancels the older job, and the delay begins again (debounce). "update" cancels it, too,
   * but keeps its time (throttle). With both, a running job goes on, and the new one waits for it. FIFO queues reject both.
   * "signal" gives the payload to an open or dead job as its signal "message".
   * "once" stores nothing either while the job is dead, kept as done or stopped, or within the window.
   * Default: none, so the window decides.
   */
  ifExists?: IfExists | undefined;
  /** Up to 10 strings by name, which count towards the 1 MiB of the payload. Default: none. */
  attributes?: Record<string, string> | undefined;
  /**
   * Seconds for which the job stays after its end, up to 30 days. `result()` works only for a kept job.
   * Default: keepFinished of the queue, which is 0 unless you set it.
   */
  keep?: number | undefined;
  /**
   * The set that counts the job, or its name. After its seal, only follow-up jobs and children of its members can join.
   * Default: none, also for a follow-up job of a member.
   */
  set?: string | { readonly name: string } | undefined;
}

/** A job for sendMany. Its options replace those of the call. */
export interface Message<Data> extends SendOptions {
  /** The payload, with up to 1 MiB. */
  data: Data;
}

/** A message with the field names of the API. */
export interface Entry {
  MessageBody: string;
  MessageAttributes?: Record<string, string>;
  DelaySeconds?: number;
  ReadyAt?: string;
  Priority?: number;
  MessageGroupId?: string;
  MessageDeduplicationId?: string;
  IfExists?: IfExists;
  KeepSeconds?: number;
  Set?: string;
}

/** @internal These attributes hold the rest of a Dead, so the body has only its payload. */
export class DeadAttributes {
  [name: string]: string;
}

const optionNames = ["delay", "at", "priority", "group", "key", "ifExists", "attributes", "keep", "set"];

export async function toEntry(codec: Encoder, data: unknown, options: SendOptions): Promise<Entry> {
  return await encodeEntry(codec, data, options);
}

/** Like toEntry, but only an asynchronous schema makes it return a promise. */
export function encodeEntry(codec: Encoder, data: unknown, options: SendOptions): Entry | Promise<Entry> {
  checkOptions(options, optionNames);
  const { delay, at, priority, group, key, ifExists, attributes, keep, set } = options;
  const entry: Entry = { MessageBody: "" };
  if (delay != null) entry.DelaySeconds = Math.ceil(checkNumber("delay", delay, 0, 315_360_000));
  if (at != null) {
    if (!(at instanceof Date) || Number.isNaN(at.getTime()) || delay != null) throw invalid("at must be a valid Date, without delay.");
    entry.ReadyAt = at.toISOString();
  }
  if (priority != null) entry.Priority = checkNumber("priority", priority, -9, 9);
  if (group != null) entry.MessageGroupId = checkName("group", group);
  if (key != null) entry.MessageDeduplicationId = checkKey(key);
  if (ifExists != null) entry.IfExists = checkIfExists(ifExists, key);
  if (keep != null) entry.KeepSeconds = Math.ceil(checkNumber("keep", keep, 0, 2_592_000));
  if (set != null) entry.Set = checkName("set", typeof set === "object" ? set.name : set);
  if (attributes != null) entry.MessageAttributes = checkAttributes(attributes);
  const finish = (stored: Stored) => {
    if (ifExists === "signal" && stored.beyondJson && !codec.hasSchema) {
      throw invalid(`The payload contains ${stored.beyondJson}, which it would lose as a signal. Give the job and its wait a schema.`);
    }
    if (!(attributes instanceof DeadAttributes)) return withBody(entry, stored);
    return withBody(entry, write(Object(restore(stored) ?? JSON.parse(stored.text)).payload ?? null));
  };
  const stored = codec.encode(data);
  return stored instanceof Promise ? stored.then(finish) : finish(stored);
}

function withBody(entry: Entry, { text, types }: Stored): Entry {
  entry.MessageBody = text;
  if (types) entry.MessageAttributes = { ...entry.MessageAttributes, [typesAttribute]: types };
  if (types && Object.keys(entry.MessageAttributes ?? {}).length > maxAttributes) {
    throw invalid(`The types of the payload, such as a Date, need one of the ${maxAttributes} attributes. Remove an attribute.`);
  }
  const size = sizeOf(entry);
  if (size > maxMessageBytes) {
    throw invalid(`The message has ${size} bytes, and the limit is ${maxMessageBytes}. Store the data elsewhere.`, "message_too_long");
  }
  return entry;
}

export function checkMessage<Data>(message: Message<Data>): Message<Data> {
  if (typeof message === "object" && message !== null && "data" in message) return message;
  throw invalid("sendMany takes objects with the field data, such as [{ data: 1 }, { data: 2, delay: 60 }].");
}

/** Refuses payloads that the cluster would drop, because sendMany has given them the key of another one. */
export function checkSharedKey(entries: Entry[], key: string | undefined): void {
  const bodies = new Map<string | undefined, string>();
  for (const { MessageDeduplicationId, IfExists = "ignore", MessageGroupId, MessageBody } of key ? entries : []) {
    if (MessageDeduplicationId !== key || (IfExists !== "ignore" && IfExists !== "once")) continue;
    if ((bodies.get(MessageGroupId) ?? MessageBody) !== MessageBody) {
      throw invalid("sendMany gives one key to different payloads, so only the first would run. Give each job its own: { data, key }");
    }
    bodies.set(MessageGroupId, MessageBody);
  }
}

function checkIfExists(value: IfExists, key: string | undefined): IfExists {
  if (value === "ignore" || value === "once") return value; // FIFO queues can make keys
  if (value !== "replace" && value !== "update" && value !== "signal") {
    throw invalid(`ifExists must be "ignore", "replace" or "update", or "once" or "signal", but is ${String(value)}.`);
  }
  if (key == null) throw invalid("ifExists needs a key, which names the older job.");
  return value;
}

function checkAttributes(attributes: Record<string, string>): Record<string, string> {
  const pairs = Object.entries(attributes);
  if (typeof attributes !== "object" || pairs.length > maxAttributes) throw invalid("attributes must be an object with up to 10 strings.");
  return Object.fromEntries(pairs.map(([name, value]) => [checkName("An attribute name", name), checkText(`Attribute ${name}`, value)]));
}

/** Returns the bytes of the body and the attributes. */
export function sizeOf(entry: Entry): number {
  let size = Buffer.byteLength(entry.MessageBody);
  for (const [name, value] of Object.entries(entry.MessageAttributes ?? {})) size += Buffer.byteLength(name) + Buffer.byteLength(value);
  return size;
}
