// Logs warnings without repeating them for each job.

import type { Logger } from "./settings.js";

/** Of the texts with the same `once`, only the first is logged. */
export type Warn = (text: string, once?: string) => void;

/** A warning in the response to a write. */
export interface WireWarning {
  Code: string;
  Detail: string;
  Names?: string[];
}

/** These notes say what has become of one job, so each job gets its own line. */
const forEachJob = ["unread_signals", "failure_stays", "sends_dropped", "stop_ignored", "stop_after_commit", "already_stopped"];
const maxRemembered = 10_000;
const given = new WeakMap<object, Set<string>>();

/** Escapes control and direction characters, and indents further lines, so that foreign text cannot forge a record of the log. */
function printable(text: string): string {
  const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return text.replace(/(?![\n\t])[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu, escaped).replace(/\n(?! {2})/g, "\n  ");
}

/** Gives one ordinary line to the logger. */
export function log(logger: Logger, text: string): void {
  logger.warn(`fastqueue: ${printable(text)}`);
}

/** Returns a function that gives each text about a queue to the logger once. */
export function warnOnce(logger: Logger = console, queue?: string): Warn {
  return (text, once = text) => {
    if (isFirst(logger, `${queue} ${once}`)) log(logger, queue ? `queue ${queue}: ${text}` : text);
  };
}

/** Reports whether the logger has taken the text. console.info would write into the program's own output. */
export function logInfo(logger: Logger, text: string): boolean {
  if (logger === console || typeof logger.info !== "function") return false;
  logger.info(`fastqueue: ${printable(text)}`);
  return true;
}

export function isFirst(scope: object, key: string): boolean {
  const keys = given.get(scope) ?? new Set();
  if (keys.has(key)) return false;
  if (keys.size >= maxRemembered) keys.clear();
  given.set(scope, keys.add(key));
  return true;
}

export function logWarnings(job: string, warnings: WireWarning[] | undefined, warn: Warn): void {
  for (const { Code, Detail, Names = [] } of warnings ?? []) {
    const names = Names.length > 0 ? ` (${Names.join(", ")})` : "";
    const once = forEachJob.includes(Code) ? undefined : Code;
    if (Code !== "job_stopped") warn(`job ${job}: ${Code}${names}: ${Detail}`, once); // that code is a part of the worker's protocol
  }
}
