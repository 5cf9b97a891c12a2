import { checkName, checkOptions, checkZone, labelOf } from "./check.js";
import { type Entry, type SendOptions, typesAttribute } from "./message.js";
import type { Codec } from "./values/codec.js";
import { untyped } from "./values/json.js";
import { restore } from "./values/types.js";

/** The options of a schedule, and of the jobs that it sends. */
export interface ScheduleOptions extends Omit<SendOptions, "at" | "set"> {
  /** The time zone of `cron`, such as "Europe/Berlin". Default: UTC, and not the zone of this machine. */
  timeZone?: string | undefined;
}

/** A schedule from `scheduleFor`. */
export interface CustomerSchedule<Sent = unknown> {
  id: string;
  cron: string;
  timeZone: string;
  /** The payload as it was stored. No schema checks it, so that you can list outdated schedules. */
  data: Sent;
  group: string | undefined;
  /** The next planned time. It is in the past while the schedule waits for room in its queue. */
  next: Date | undefined;
  last: Date | undefined;
  /** The error code, if the last job could not be sent. */
  error: string | undefined;
}

/** Selects customer schedules. A condition that is empty or undefined is an error. */
export type ScheduleFilter = { id?: ScheduleId; group?: string };

export type ScheduleId = string | number | bigint;

/** @internal */
export type WireSchedule = Record<"id" | "cron" | "time_zone", string> & { message: Entry; next?: string; last?: string; error?: string };

/** @internal */
export function scheduleOf<Sent>(
  { id, cron, time_zone, message, next, last, error }: WireSchedule,
  payload: Codec,
): CustomerSchedule<Sent> {
  const stored = { text: message.MessageBody, types: message.MessageAttributes?.[typesAttribute] };
  const data = (payload.isText ? stored.text : (restore(stored) ?? untyped(stored.text))) as Sent;
  const times = { next: next ? new Date(next) : undefined, last: last ? new Date(last) : undefined };
  return { id, cron, timeZone: time_zone, data, group: message.MessageGroupId, ...times, error: error || undefined };
}

type Checked = Record<"id" | "cron" | "timeZone", string> & { send: SendOptions };

/** @internal */
export function checkScheduleId(id: unknown): string {
  return checkName("id", labelOf("The ID of a schedule", id));
}

/** @internal */
export function checkSchedule(id: ScheduleId, cron: string, options: ScheduleOptions): Checked {
  checkOptions(options, ["timeZone", "delay", "priority", "group", "key", "ifExists", "attributes", "keep"]);
  checkZone(cron, options.timeZone);
  const { timeZone = "UTC", ...send } = options;
  return { id: checkScheduleId(id), cron: checkName("cron", cron), timeZone: checkName("timeZone", timeZone), send };
}
