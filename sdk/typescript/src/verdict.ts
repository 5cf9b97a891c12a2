import { fatal, fatalKey, GiveUp, verdictKey } from "./give-up.js";
import { RetryAfter } from "./job.js";
import { membersOf } from "./reason.js";

/** Ends the search in errors that never end. */
const maxErrors = 100_000;

export { fatal };

export function isUsersGiveUp(thrown: unknown): boolean {
  const verdict = verdictOf(thrown);
  return verdict instanceof GiveUp && !(fatalKey in verdict);
}

/** Like isUsersGiveUp, but not in a group of errors, whose other work may have had an effect. */
export function isLoneGiveUp(thrown: unknown): boolean {
  if (!isUsersGiveUp(thrown)) return false;
  let error = thrown;
  for (let i = 0; i < maxErrors && membersOf(error).length === 0; i++) {
    if (kindOf(error) === "GiveUp") return true;
    error = Object(error).cause;
  }
  return false;
}

export function asksForPause(error: unknown): error is Required<RetryAfter> {
  return kindOf(error) === "RetryAfter" && ["queue", "group"].includes(Object(error).pause);
}

export function copyGiveUp(original: GiveUp, reason = original.reason): GiveUp {
  return fatalKey in original ? fatal(reason) : new GiveUp(reason);
}

/**
 * Returns the GiveUp or RetryAfter in what a job has thrown, also from a cause or an AggregateError.
 * GiveUp wins, and then the longest delay. Another error in the same group makes the attempt count.
 */
export function verdictOf(thrown: unknown): GiveUp | RetryAfter | undefined {
  let seconds: number | undefined;
  let reason: unknown;
  try {
    const errors = new Set([thrown]);
    for (const error of errors) {
      const kind = kindOf(error);
      if (kind === "GiveUp") return copyGiveUp(error as GiveUp);
      if (kind === "RetryAfter") {
        seconds = Math.max(seconds ?? 0, (error as RetryAfter).seconds);
        reason ||= (error as RetryAfter).reason;
        continue;
      }
      const { cause } = Object(error);
      const inner = cause == null ? membersOf(error) : [...membersOf(error), cause];
      if (inner.length === 0) reason ||= error || "unknown error";
      if (errors.size < maxErrors) for (const one of inner) errors.add(one);
    }
    return seconds === undefined ? undefined : new RetryAfter(seconds, reason as Error | undefined);
  } catch {
    return undefined; // a getter of the error has thrown
  }
}

/** Unlike instanceof, this knows the classes of other copies of the package. */
function kindOf(thrown: unknown): unknown {
  return Object(thrown)[verdictKey];
}
