import { inspect } from "node:util";
import { FastQueueError } from "./errors.js";

const maxErrorBytes = 4096;
/** Leaves space for the stack after a huge message. */
const maxMessageLength = 1000;
const maxErrors = 20;
/** Ends the search in errors that never end. */
const maxSearched = 10_000;

/** Returns the text for anything that a job can throw, in a form that the cluster accepts. */
export function reasonOf(thrown: unknown): string {
  let text: string;
  try {
    text = textOf(thrown);
  } catch {
    text = "";
  }
  const bytes = Buffer.allocUnsafe(maxErrorBytes);
  return bytes.toString("utf8", 0, bytes.write(text.trim())) || "unknown error";
}

/** Returns the errors inside an AggregateError, or inside the SuppressedError of a `using` whose cleanup has failed, too. */
export function membersOf(thrown: unknown): unknown[] {
  const group = Object(thrown);
  if (group.name === "SuppressedError") return [group.suppressed, group.error];
  const isGroup = group instanceof AggregateError || group.name === "AggregateError";
  return isGroup && Array.isArray(group.errors) ? group.errors : [];
}

/** Searches an error with its causes, reasons and members. */
export function findErrors<T>(thrown: unknown, matches: (error: unknown) => error is T): T[] {
  const found = [];
  const errors = new Set([thrown]);
  try {
    for (const error of errors) {
      if (matches(error)) found.push(error);
      const { cause, reason } = Object(error);
      if (errors.size < maxSearched) for (const inner of [...membersOf(error), cause, reason]) errors.add(inner);
    }
  } catch {
    // A getter of the error has thrown.
  }
  return found;
}

/** All messages come before the stacks, so that the limit cuts no cause. */
function textOf(thrown: unknown): string {
  const parts = [...partsOf(thrown, "", new Set())];
  const length = Math.min(maxMessageLength, (3 * maxMessageLength) / parts.length);
  const messages = parts.map(([link, error]) => link + messageOf(error, length));
  const stacks = parts.flatMap(([, error], i) => {
    const { stack } = Object(error);
    const frames = typeof stack === "string" ? (stack.slice(-10_000).match(/^ {4}at .*/gm) ?? []) : [];
    return parts.length > 1 && frames.length > 0 ? [`stack of error ${i + 1}:`, ...frames] : frames;
  });
  return [...messages, ...stacks].join("\n");
}

/** Yields each error with the words that link it to the one before. A group says little, so it follows its members. */
function* partsOf(error: unknown, link: string, seen: Set<unknown>): Generator<[string, unknown]> {
  if (seen.has(error) || seen.size === maxErrors) return;
  seen.add(error);
  const members = membersOf(error);
  for (const [i, member] of members.entries()) yield* partsOf(member, i === 0 ? link : "and ", seen);
  yield [members.length > 0 ? "in " : link, error];
  const { cause } = Object(error);
  if (cause !== undefined) yield* partsOf(cause, "caused by ", seen);
}

/** Other fields of an error are left out, because those of HTTP clients contain credentials. */
function messageOf(thrown: unknown, length: number): string {
  if (typeof thrown === "string") return thrown;
  const { name, message } = Object(thrown) as Partial<Error>;
  if (typeof message !== "string") return inspect(thrown, { depth: 0 });
  // The first word names the kind of failure in filters, so a name that says nothing is left out.
  const prefix = !name || name === "Error" || thrown instanceof FastQueueError ? "" : `${name}: `;
  return prefix + message.slice(0, length);
}
