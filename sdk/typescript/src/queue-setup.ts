import { invalid } from "./errors.js";
import type { GivenSettings, QueueSettings, QueueUpdate } from "./queue-settings.js";

/** @internal Replaces queues by their names. */
export function withNames(given: GivenSettings & QueueUpdate): QueueSettings {
  const queue = given?.deadLetterQueue;
  let settings = typeof queue === "object" && queue?.name ? { ...given, deadLetterQueue: queue.name } : given;
  for (const setting of ["topics", "removeSubscribers", "nonblockingTopics"] as const) {
    if (given?.[setting] != null) settings = { ...settings, [setting]: namesOf(setting, given[setting]) };
  }
  return settings as QueueSettings;
}

/** Returns the names as the cluster stores them. */
function namesOf(setting: string, queues: unknown): string[] {
  const names = Array.isArray(queues) ? queues.map((one) => one?.name ?? one) : undefined;
  if (names?.every((name) => typeof name === "string")) return [...new Set(names)].sort();
  throw invalid(`${setting} must be an array of queues or their names, such as ["orders.paid"].`);
}
