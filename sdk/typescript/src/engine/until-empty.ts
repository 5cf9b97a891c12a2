import { sleep } from "../clock.js";
import { type Http, pathOf } from "../net/http.js";
import type { Runner } from "./dispatcher.js";

const shortestPauseMs = 50;
const longestPauseMs = 1000;

interface Watched {
  runner: Runner;
  http: Http;
  log(text: string): void;
}

/**
 * Resolves when no queue has a ready or leased job, or rejects when the signal aborts.
 * A job can move between queues while they are read. So two rounds must find nothing, and no job may begin in between.
 */
export async function untilEmpty(queues: Watched[], signal: AbortSignal): Promise<void> {
  const begun = () => queues.reduce((sum, { runner }) => sum + runner.begun, 0);
  const areEmpty = async () => (await Promise.all(queues.map((queue) => isEmpty(queue, signal)))).every(Boolean);
  for (let pauseMs = shortestPauseMs; ;) {
    const before = begun();
    await sleep(pauseMs, { signal });
    const isIdle = () => begun() === before && queues.every(({ runner }) => runner.slotsInUse === 0);
    if (!isIdle()) pauseMs = shortestPauseMs;
    else if ((await areEmpty()) && (await areEmpty()) && isIdle()) return;
    else pauseMs = Math.min(2 * pauseMs, longestPauseMs);
  }
}

async function isEmpty({ runner, http, log }: Watched, signal: AbortSignal): Promise<boolean> {
  try {
    const call = { method: "GET", path: pathOf("queues", runner.plan.queue), expect: "name", isRead: true, signal } as const;
    const { paused, ready, leased } = await http.call<{ paused: boolean; ready: number; leased: number }>(call);
    return paused || ready + leased === 0;
  } catch (error) {
    if (!signal.aborted) log(`cannot see whether it is empty, will try again: ${(error as Error).message}`);
    return false;
  }
}
