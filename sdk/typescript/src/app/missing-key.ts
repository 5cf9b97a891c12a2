import type { Pushed } from "../engine/protocol.js";
import type { Warn } from "../warnings.js";

const advice =
  "Give each sender the key and ifExists, also in app.remote. " +
  "A child job or compensation never has a key, and needs an idempotent handler.";

/**
 * Warns of the first job that "once" cannot protect. The other modes get no warning: they suit
 * child jobs and compensations, whose deliveries look like those of a send without a key.
 */
export function keyChecker(log: Warn): (message: Pushed) => void {
  return ({ MessageId, Topic, Attributes, SystemAttributes: system }) => {
    if (system.MessageDeduplicationId) return;
    // Schedules and notices of onDead have no sender.
    if (!system.SenderId || Topic || system.DeadLetterQueueSource || Attributes?.["fastqueue.set"]) return;
    const job = `job ${MessageId} of sender ${system.SenderId}`;
    log(`${job} has no key, so "once" does not apply, and duplicates can run. ${advice}`, advice);
  };
}
