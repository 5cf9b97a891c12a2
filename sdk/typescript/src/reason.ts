import { inspect } from "node:util";
import { FastQueueError } from "./errors.js";

const maxErrorBytes = 4096;
/** Leaves space for the stack after a huge message. */
const maxMessageLength = 1000;

/** Returns the text for anything that a job can throw, in a form that the cluster accepts. */
export function reasonOf(thrown: unknown): string {
  let text: string;
  try {
    text = textOf(thrown, 3);
  } catch {
    text = "";
  }
  const bytes = Buffer.allocUnsafe(maxErrorBytes);
  return bytes.toString("utf8", 0, bytes.write(text.trim())) || "unknown error";
}

/** Other fields of an error are left out, because those of HTTP clients contain credentials. */
function textOf(thrown: unknown, causes: number): string {
  if (typeof thrown === "string") return thrown;
  const { name, message, stack, cause } = Object(thrown) as Partial<Error>;
  if (typeof message !== "string") return inspect(thrown, { depth: 0 });
  // The first word names the kind of failure in filters, so a name that says nothing is left out.
  const prefix = !name || name === "Error" || thrown instanceof FastQueueError ? "" : `${name}: `;
  const frames = typeof stack === "string" ? (stack.slice(-10_000).match(/^ {4}at .*/gm) ?? []) : [];
  const lines = [prefix + message.slice(0, maxMessageLength), ...frames];
  if (cause !== undefined && causes > 0) lines.push(`caused by ${textOf(cause, causes - 1)}`);
  return lines.join("\n");
}
