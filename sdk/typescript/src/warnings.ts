// Warnings about mistakes that would otherwise be repeated for each job.

import type { Entry } from "./message.js";
import type { Logger } from "./settings.js";

/** Of the texts with the same `once`, only the first is logged. */
export type Warn = (text: string, once?: string) => void;

/** A warning in the response to a write. */
export interface WireWarning {
  Code: string;
  Detail: string;
  Names?: string[];
}

const maxRemembered = 10_000;
const given = new WeakMap<Logger, Set<string>>();

/** Returns a function that gives each text about a queue to the logger once. */
export function warnOnce(logger: Logger = console, queue?: string): Warn {
  return (text, once = text) => {
    const key = `${queue} ${once}`;
    const line = queue ? `fastqueue: queue ${queue}: ${text}` : `fastqueue: ${text}`;
    const keys = given.get(logger) ?? new Set();
    if (keys.has(key)) return;
    if (keys.size >= maxRemembered) keys.clear();
    given.set(logger, keys.add(key));
    logger.warn(line);
  };
}

/** These codes report lost data, or a job that needs attention, so they are logged for each job. */
const aboutOneJob = [
  ...["unread_signals", "signal_dropped", "sends_dropped", "key_has_two_jobs"],
  ...["not_committed", "rollback_blocked", "child_not_cleaned_up", "dead_children_cancelled"],
  ...["already_stopped", "stop_after_commit", "stop_ignored", "stop_skips_call"],
];

export function logWarnings(job: string, warnings: WireWarning[] | undefined, warn: Warn): void {
  for (const { Code, Detail, Names = [] } of warnings ?? []) {
    if (Code === "job_stopped") continue; // a rollback is no mistake
    const names = Names.length > 0 ? ` (${Names.join(", ")})` : "";
    warn(`job ${job}: ${Code}${names}: ${Detail}`, aboutOneJob.includes(Code) ? undefined : Code);
  }
}

/** Warns of the options that a send loses if it becomes a signal. */
export function warnOfSignal(entry: Entry, warn: Warn): void {
  if (entry.IfExists !== "signal") return;
  const rule = 'If a job has the key, a send with ifExists "signal"';
  if (entry.DelaySeconds || entry.ReadyAt) warn(`${rule} ignores its delay. Let a delayed job make the send.`);
  if (entry.Set) warn(`${rule} does not join its set, so the set can complete early.`);
}
