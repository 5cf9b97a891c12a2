// A step or job has had its effect even if its value cannot be stored, so a marker is saved in place of the value.

import { InvalidError, invalid } from "../errors.js";
import type { Codec } from "../values/codec.js";
import { untyped } from "../values/json.js";
import type { Stored } from "../values/types.js";
import { fatal } from "../verdict.js";

const maxReasonLength = 200;

/** Returns why a value cannot be encoded. A promise in the value is left out, because its work is not finished. */
export function unencodableReason(error: unknown): string | undefined {
  if (!(error instanceof InvalidError) || error.message.includes("contains a Promise")) return undefined;
  const [firstLine = ""] = error.message.replace(/^invalid\w*: /, "").split("\n", 1);
  return firstLine.slice(0, maxReasonLength);
}

/** All libraries know this marker. */
export const markerOf = (reason: string): string => JSON.stringify({ $unsaved: reason });

/** Returns the value of a step, or a marker. */
export async function encodeValue(codec: Codec, value: unknown): Promise<Stored> {
  try {
    const stored = await codec.encode(value);
    if (typeof value !== "object" || stored.types || stored.text[0] !== '"' || codec.hasSchema) return stored;
    throw invalid("It is an object that would come back as a string. Return a string, or convert it with the option result.");
  } catch (error) {
    const reason = unencodableReason(error);
    if (!reason || codec.hasSchema) throw error;
    return { text: markerOf(reason) };
  }
}

/** Returns the reason in a marker. */
export function unsavedReason(text: string | undefined): string | undefined {
  if (!text?.startsWith('{"$unsaved"')) return undefined;
  const { $unsaved: reason, ...others } = Object(untyped(text));
  return typeof reason === "string" && Object.keys(others).length === 0 ? reason : undefined;
}

/** For a marker, returns an object that throws at any use. The job is then dead, because each attempt would fail. */
export function unsavedValue(name: string, text: string | undefined, noun = "step"): object | undefined {
  const reason = unsavedReason(text);
  if (reason === undefined) return undefined;
  const fail = (): never => {
    const advice = `Let the ${noun} return only what its reader needs, and retry the job with redo if the ${noun} may run again.`;
    const error = invalid(`The value of ${noun} "${name}" was not saved (${reason}). ${advice}`, "invalid_value");
    throw Object.assign(error, { cause: fatal(error.message) });
  };
  // Each await reads the field then.
  return new Proxy({ $unsaved: reason }, { get: (_, key) => (key === "then" ? undefined : fail()), has: fail, ownKeys: fail });
}
