// Warnings about mistakes that would otherwise be repeated for each job.

import type { Logger } from "./settings.js";

export type Warn = (text: string) => void;

const maxRemembered = 10_000;
const given = new WeakMap<Logger, Set<string>>();

/** Returns a function that gives each text about a queue to the logger once. */
export function warnOnce(logger: Logger = console, queue?: string): Warn {
  return (text) => {
    const line = queue ? `fastqueue: queue ${queue}: ${text}` : `fastqueue: ${text}`;
    const lines = given.get(logger) ?? new Set();
    if (lines.has(line)) return;
    if (lines.size >= maxRemembered) lines.clear();
    given.set(logger, lines.add(line));
    logger.warn(line);
  };
}
