// The real time, for the application's thread. Tests of an application replace the globals of these names, but leases run on.

import { performance as real } from "node:perf_hooks";
import * as timers from "node:timers";
import { scheduler } from "node:timers/promises";

export const performance: { now(): number; timeOrigin: number } = {
  now: (Object.getPrototypeOf(real).now ?? real.now).bind(real), // Bun has the methods on the objects
  timeOrigin: real.timeOrigin,
};

/** @internal */
export const { setTimeout, clearTimeout, setInterval, clearInterval } = timers;

// Fake timers that were installed before this file was loaded leave the prototype of the scheduler alone.
const { wait = scheduler.wait, yield: pass = scheduler.yield } = Object.getPrototypeOf(scheduler);

export const sleep: (ms: number, options?: { signal?: AbortSignal }) => Promise<void> = wait.bind(scheduler);

/** Resolves like setImmediate. */
export const nextTurn: () => Promise<void> = pass.bind(scheduler);
