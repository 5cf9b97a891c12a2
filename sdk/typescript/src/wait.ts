import { checkSignal, onAbort } from "./abort.js";
import { checkNumber, checkOptions } from "./check.js";
import { performance, sleep } from "./clock.js";
import { UnavailableError, WaitTimeoutError } from "./errors.js";
import type { Lane } from "./net/lane.js";

export interface WaitOptions {
  /** Seconds, not milliseconds, until WaitTimeoutError. The job or set goes on. Default: no limit. */
  timeout?: number | undefined;
  /** Ends the wait, which then throws the reason of the signal. The job or set goes on. Default: none. */
  signal?: AbortSignal | undefined;
}

type Look<T> = (wait: number, deadline: number, signal?: AbortSignal) => Promise<T | undefined>;

export const checkWorker = "Check that a worker runs, or wait again.";

/** How long a wait goes on while no node responds, once one has. */
const longestOutageMs = 60_000;
/** The time for the last response, after the timeout. */
const graceMs = 2000;
/** Spaces the looks of all waits outside their lane. */
const pollStepMs = 1000 / 300;

/** Calls look until it returns a value. With `since`, it continues a wait that has begun then, and has had a response. */
export async function waitFor<T>(
  lane: Lane,
  what: string,
  options: WaitOptions,
  look: Look<T>,
  advise = () => checkWorker,
  since?: number,
): Promise<T> {
  checkOptions(options, ["timeout", "signal"]);
  const { signal } = options;
  checkSignal(signal);
  if (!signal) return poll(lane, what, options, look, advise, since);
  if (signal.aborted) throw signal.reason;
  const own = new AbortController(); // each request adds a listener
  return new Promise((resolve, reject) => {
    const ignore = onAbort(signal, () => {
      reject(signal.reason);
      own.abort();
    });
    poll(lane, what, options, (wait, deadline) => look(wait, deadline, own.signal), advise, since)
      .finally(ignore)
      .then(resolve, reject);
  });
}

/** The first look is short, because only a response lets the wait outlive an outage. */
async function poll<T>(lane: Lane, what: string, options: WaitOptions, look: Look<T>, advise: () => string, since?: number): Promise<T> {
  const end = (since ?? performance.now()) + 1000 * checkNumber("timeout", options.timeout ?? Infinity, 0, Infinity);
  let responded = since && performance.now();
  for (;;) {
    const isInLane = await lane.enter(Math.min(100 + lane.waiting * pollStepMs, end - performance.now()));
    const began = performance.now();
    const wait = isInLane ? Math.max(0, Math.min(responded ? 20 : 1, Math.floor((end - began + 50) / 1000))) : 0;
    let advice: string;
    try {
      const value = await look(wait, Math.max(end, since ? began : 0) + graceMs);
      if (value !== undefined) return value;
      responded = performance.now();
      advice = advise();
    } catch (error) {
      const now = performance.now();
      const givesUp = !responded || now - responded > longestOutageMs + 1000 * wait;
      if (!(error instanceof UnavailableError) || (givesUp && now < end)) throw error;
      advice = `The last request has failed: ${error.message}`;
    } finally {
      if (isInLane) lane.leave();
    }
    if (performance.now() >= end) {
      throw new WaitTimeoutError({ code: "wait_timeout", detail: `${what} has not ended within ${options.timeout} s. ${advice}` });
    }
    const pause = Math.min(began + 100, end) - performance.now(); // a node that is stopping responds at once
    if (pause > 0) await sleep(pause);
  }
}
