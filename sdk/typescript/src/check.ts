// Checks of arguments, for callers without a type checker.

import { inspect } from "node:util";
import { invalid } from "./errors.js";

/** Rejects unknown options, because a misspelled one would have no effect. */
export function checkOptions(options: object, known: readonly string[]): void {
  if (typeof options !== "object" || options === null) throw invalid(`The options must be an object with any of: ${known.join(", ")}.`);
  for (const name of Object.keys(options)) {
    if (!known.includes(name)) throw invalid(`There is no option ${name}. Use any of: ${known.join(", ")}.`);
  }
}

export function checkNumber(name: string, value: number, least: number, most: number): number {
  if (typeof value !== "number" || !(value >= least && value <= most)) {
    throw invalid(`${name} must be a number from ${least} to ${most}, but is ${inspect(value, { depth: 0 })}.`);
  }
  return value;
}

export function checkSwitch(name: string, value: boolean | undefined): boolean {
  if (value == null || typeof value === "boolean") return value ?? false;
  throw invalid(`${name} must be true or false, but is ${inspect(value, { depth: 0 })}.`);
}

export function checkText(name: string, value: unknown): string {
  if (typeof value !== "string") throw invalid(`${name} must be a string, but has the type ${typeof value}.`);
  if (!value.isWellFormed()) throw invalid(`${name} has a lone surrogate, which UTF-8 cannot encode. Use base64 for binary data.`);
  return value;
}

/** The node checks the exact limit, which depends on the kind of name. */
export function checkName(name: string, value: string, rule = ""): string {
  if (checkText(name, value) === "" || value.length > 1024) throw invalid(`${name} is ${value ? "too long" : "empty"}.${rule}`);
  return value;
}

export function checkKey(key: string): string {
  return checkName("key", key, " It must have 1 to 128 bytes.");
}

/** Returns a key, group or ID as a string. */
export function labelOf(what: string, value: unknown): string {
  if ((typeof value === "string" && value) || typeof value === "bigint" || Number.isSafeInteger(value)) return String(value);
  throw invalid(`${what} must be an integer or a string that is not empty, but is "${String(value)}".`);
}

export function checkIdempotencyKey(key: string): void {
  if (Buffer.byteLength(checkText("idempotencyKey", key)) > 128 || /^$|^ | $|\p{Cc}/u.test(key)) {
    throw invalid("idempotencyKey must have 1 to 128 bytes of printable text, without spaces at its ends.");
  }
}

export function checkStepName(name: string): string {
  const size = Buffer.byteLength(checkText("The name", name));
  if (size < 1 || size > 128) throw invalid(`The name must have 1 to 128 bytes, but has ${size}.`);
  return name;
}

/** The longest time in seconds that fits into a timer. */
export const longestTimer = 2_000_000;

/** A zone before the fields or after them. Six fields can also end with a weekday. */
const zoneInCron = /TZ=(\S+)|^\s*(?:@\S+\s+|(?:\S+\s+){5,})([a-z]{2}[^\s)]*)[\s)]*$/i;
const fitsUtc = /^(?:(?:Etc\/)?UTC$|sun|mon|tue|wed|thu|fri|sat)/i;

/**
 * Rejects an explicit UTC beside another zone in `cron`. A node cannot, because it takes UTC for the default.
 * @internal
 */
export function checkZone(cron: unknown, timeZone: unknown): void {
  const found = typeof timeZone === "string" && timeZone.toUpperCase() === "UTC" ? zoneInCron.exec(String(cron)) : null;
  const other = found?.[1] ?? found?.[2];
  if (other && !fitsUtc.test(other)) throw invalid(`cron names the zone ${other}, but timeZone is UTC. Remove one of them.`);
}
