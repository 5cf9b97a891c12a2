import { performance } from "../clock.js";
import type { Logger } from "../settings.js";
import { log, logInfo } from "../warnings.js";
import type { Pause, Pushed } from "./protocol.js";

const quietMs = 60_000;

export type PauseLog = (message: Pushed, pause: Pause) => void;

/** Returns a function that logs the pauses of one queue, at most one in a minute. */
export function pauseLog(logger: Logger, queue: string): PauseLog {
  let quietUntil = -Infinity;
  return ({ MessageId, SystemAttributes: { MessageGroupId } }, { Scope, Seconds }) => {
    if (performance.now() < quietUntil) return;
    quietUntil = performance.now() + quietMs;
    const target = Scope === "group" && MessageGroupId ? `the group ${MessageGroupId}` : `its ${Scope}`;
    const text = `queue ${queue}: job ${MessageId} asks to pause ${target} for ${Seconds} s`;
    if (!logInfo(logger, text)) log(logger, text);
  };
}
