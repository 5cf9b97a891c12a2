import { ConflictError, invalid } from "./errors.js";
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

/** @internal Throws if a stranger has created the queue first. */
export function checkTrust({ refusal }: { refusal?: string }): void {
  if (refusal) throw new ConflictError({ code: "queue_exists", status: 409, detail: refusal });
}

/** @internal Throws if the queue is of another kind, or if jobs would not reach their subscribers and so be lost. */
export function checkTopics(queue: string, given: QueueSettings, { topic, topics = [], limiter }: QueueSettings): void {
  const conflict = (text: string) => new ConflictError({ code: "queue_exists", status: 409, detail: `The queue ${queue} exists, ${text}` });
  if (given.topic && !topic) throw conflict("and cannot become a topic. Delete it, or choose another name.");
  if (given.limiter && !limiter) throw conflict("and cannot become a limiter. Delete it, or choose another name.");
  const missing = given.topics?.filter((name) => !topics.includes(name)) ?? [];
  if (missing.length === 0) return;
  const all = JSON.stringify([...topics, ...missing]);
  throw conflict(`and does not subscribe to ${missing.join(", ")}. Subscribe with queue.update({ topics: ${all} }).`);
}

/** @internal Describes the given settings that a queue does not have. It can have more tags than the given ones. */
export function differences(given: QueueSettings, actual: QueueSettings): string[] {
  return Object.entries(given).flatMap(([name, value]) => {
    let has = actual[name as keyof QueueSettings];
    if (value == null || has === undefined) return [];
    if (typeof has === "object" && !Array.isArray(has)) {
      const tags = has;
      has = Object.fromEntries(Object.keys(value).map((tag) => [tag, tags[tag] ?? ""]));
    }
    return JSON.stringify(has) === JSON.stringify(value) ? [] : [`${name} is ${JSON.stringify(has)}, not ${JSON.stringify(value)}`];
  });
}
