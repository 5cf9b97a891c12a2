// Checks the arguments of waits and calls.

import { inspect } from "node:util";
import { checkStepName } from "../check.js";
import { invalid } from "../errors.js";

const longestWait = 315_360_000;
const maxNames = 16;

export type Names = [first: string, ...others: string[]];

export function sleepSeconds(until: number | Date, skippedMs = 0): number {
  const seconds = until instanceof Date ? (until.getTime() - Date.now() - skippedMs) / 1000 : until;
  return wholeSeconds("The delay must be a Date or", seconds);
}

export function timeoutSeconds(timeout: number): number | undefined {
  if (timeout === Infinity) return undefined;
  return wholeSeconds("The timeout must be Infinity or", timeout);
}

export function callSeconds(timeout: number | undefined): number | undefined {
  const seconds = timeoutSeconds(timeout ?? Infinity);
  if (seconds === 0) throw invalid(`The timeout must be above 0, but is ${timeout}.`);
  return seconds;
}

/** Returns the names of waitAny without repeats. */
export function checkNames(names: readonly string[]): Names {
  const unique = Array.isArray(names) ? [...new Set(names)] : [];
  if (unique.length >= 1 && unique.length <= maxNames) return unique.map(checkStepName) as Names;
  throw invalid(`waitAny needs an array of 1 to ${maxNames} names, such as ["approve", "reject"].`);
}

function wholeSeconds(rule: string, seconds: number): number {
  if (typeof seconds === "number" && seconds <= longestWait) return Math.max(0, Math.ceil(seconds));
  const given = inspect(seconds, { depth: 0 });
  throw invalid(`${rule} a number of seconds up to ${longestWait}, but is ${given}.`);
}
