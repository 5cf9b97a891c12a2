// A step has had its effect even if its value cannot be JSON, so a marker is saved in place of the value.

import { InvalidError, invalid } from "../errors.js";
import { MistakeError } from "../mistakes.js";
import { untyped } from "../values/json.js";
import { fatal } from "../verdict.js";

const maxReasonLength = 200;

/** Returns why a value cannot be encoded. A promise in the value is left out, because that step has not finished its work. */
export function unencodableReason(error: unknown): string | undefined {
  if (!(error instanceof InvalidError) || error instanceof MistakeError || error.message.includes("contains a Promise")) return undefined;
  const [firstLine = ""] = error.message.replace(/^invalid\w*: /, "").split("\n", 1);
  return firstLine.slice(0, maxReasonLength);
}

/** All libraries know this marker. */
export const markerOf = (reason: string): string => JSON.stringify({ $unsaved: reason });

/** For a marker, returns an object that throws at any use. The job is then dead, because each attempt would fail. */
export function unsavedValue(step: string, text: string | undefined): object | undefined {
  if (!text?.startsWith('{"$unsaved"')) return undefined;
  const { $unsaved: reason, ...others } = Object(untyped(text));
  if (typeof reason !== "string" || Object.keys(others).length > 0) return undefined;
  const fail = (): never => {
    const advice = "Let the step return only what the job needs, and retry the job with redo if the step may run again.";
    const error = invalid(`The value of step "${step}" was not saved (${reason}). ${advice}`, "invalid_value");
    throw Object.assign(error, { cause: fatal(error.message) });
  };
  // Each await reads the field then.
  return new Proxy({ $unsaved: reason }, { get: (_, key) => (key === "then" ? undefined : fail()), has: fail, ownKeys: fail });
}
