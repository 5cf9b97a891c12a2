// The cluster stores the input of a schema, and readers get its output. This file finds the
// differences that do harm. Constant defaults and conversions to another type do none.

import { inspect, types } from "node:util";
import { isStrict } from "../mistakes.js";
import { isSilenced } from "../warnings.js";
import type { Schema } from "./schema.js";

export interface Change {
  kind: "drops" | "changes" | "fills";
  path: string;
  value?: unknown;
}

export const effects = {
  drops: "but the cluster stores and shows it. Leave it out, or add it to the schema.",
  changes: "and a forwarded value changes again. Change it in your own code instead.",
  fills: "and each attempt or reader gets another value. Set it in your own code instead.",
};

/** A comparison runs the user's schema, key and group again, which only strict mode may do. */
export const isCompared = (): boolean => isStrict() && !isSilenced("schema_changes_value");

/** The last word names the content, so max_tokens and commitHash are no secrets. */
const secretName = /(passw(or)?d|secret|token|api_?key)(_?hash)?$|(^|\.)hash$/i;

/** Picking fields is harmless, unless the sender relies on it to keep one out of the cluster. */
export function isSecret({ kind, path }: Change): boolean {
  return kind === "drops" && secretName.test(path);
}

export function changesOf(stored: unknown, value: unknown, path = ""): Change[] {
  if (stored == null) return value == null ? [] : [{ kind: "fills", path, value }];
  if (value === undefined) return [{ kind: "drops", path }];
  if (stored === value || typeof stored !== typeof value || Array.isArray(stored) !== Array.isArray(value)) return [];
  if (typeof stored !== "object" || value === null) return [{ kind: "changes", path }];
  // An instance of a class can hold the stored fields privately.
  const isPlain = Array.isArray(value) || !Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value);
  const names = Object.keys(isPlain ? { ...stored, ...value } : value);
  return names.flatMap((name) => changesOf(Object(stored)[name], Object(value)[name], path ? `${path}.${name}` : name));
}

/** Reports whether a key or group would differ with the defaults and changes of a synchronous schema, as in a forwarded payload. */
export function readsChange(schema: Schema, label: (data: unknown) => unknown, data: unknown): boolean {
  try {
    const stored = JSON.parse(JSON.stringify(data));
    const checked = schema["~standard"].validate(structuredClone(stored));
    if ("then" in checked) checked.then(undefined, () => {});
    if (!("value" in checked) || !changesOf(stored, checked.value).some(({ kind }) => kind !== "drops")) return false;
    const original = label(stored);
    const isStable = original === label(stored);
    return isStable && original !== label(withChanges(stored, checked.value));
  } catch {
    return false; // the send reports its own errors
  }
}

function withChanges(stored: unknown, value: unknown): unknown {
  if (typeof stored !== "object" && typeof stored === typeof value) return value;
  if (typeof stored !== "object" || typeof value !== "object" || !stored || !value) return stored ?? value;
  const filled = Object.entries(value).map(([name, one]) => [name, withChanges(Object(stored)[name], one)]);
  return Object.assign(stored, Object.fromEntries(filled));
}

/** Compares what two runs of a schema have filled in. Both can read the same time from the clock. */
export function findUnstable(first: Change[], second: Change[]): Change | undefined {
  const show = (change?: Change) => inspect(change?.value, { depth: 8 });
  return first.find((change, i) => isNow(change.value) || show(change) !== show(second[i]));
}

function isNow(value: unknown): boolean {
  const time = typeof value === "string" || types.isDate(value) ? new Date(value).getTime() : value;
  return typeof time === "number" && time > 1e9 && [time, 1000 * time].some((ms) => Math.abs(ms - Date.now()) < 2000);
}
