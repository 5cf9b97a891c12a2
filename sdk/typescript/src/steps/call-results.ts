// Turns the records of a call's children into what the handler gets.

import type { StepOutcome } from "../run-protocol.js";
import { Codec } from "../values/codec.js";
import { untyped } from "../values/json.js";
import type { Entries } from "./entries.js";
import type { WireEntry } from "./step-entry.js";
import { ChildFailedError } from "./step-errors.js";
import { unsavedValue } from "./unsaved-value.js";

export function decode(codec: Codec, { Value, Meta }: StepOutcome): unknown {
  return Value ? codec.decode(Value, Meta) : codec.decodeMissing();
}

export function resultOf(codec: Codec, end: WireEntry): unknown {
  return unsavedValue(end.Name, end.Value, "call") ?? decode(codec, end);
}

/** Reads a value for a compensation, which must run even if a child's result is no JSON. */
export function decodeOrKeep(text: string, step: string, types?: string): unknown {
  try {
    return unsavedValue(step, text) ?? new Codec("value", false).decode(text, types);
  } catch {
    return text;
  }
}

export function failureOf(end: WireEntry, index: number, entries: Entries): ChildFailedError | undefined {
  if (!end.Error) return undefined;
  const advice = end.Error === "result_too_large" ? entries.explainLargeResult() : undefined;
  return new ChildFailedError(end.Name, index, end.MessageId ?? "", end.Error, advice);
}

/** Never rejects, because the handler must get its stop. `order` has the stored index of each item. */
export function resultsAtStop(call: WireEntry, order: number[] | undefined, codec: Codec, entries: Entries): Promise<unknown[]> {
  const { Name, Children: ids = [] } = call;
  const ends = new Map(entries.children(Name).map((end) => [end.Index ?? 0, end]));
  const results = (order ?? [...ids.keys()]).map(async (stored, index) => {
    const end = ends.get(stored); // a retry has voided the records of failed children
    if (!end) return new ChildFailedError(Name, index, ids[stored] ?? "", "cancelled");
    try {
      return failureOf(end, index, entries) ?? (await resultOf(codec, end));
    } catch {
      return end.Value && untyped(end.Value);
    }
  });
  return Promise.all(results);
}
