// Keeps the writes of a handler away from the cluster while app.check replays that handler.

import { AsyncLocalStorage } from "node:async_hooks";

const key = Symbol.for("fastqueue.dryRun");
/** All copies of the package share the storage. */
const shared = globalThis as { [key]?: AsyncLocalStorage<true> };
const noId = "00000000-0000-0000-0000-000000000000";

export function dryRun<T>(run: () => T): T {
  shared[key] ??= new AsyncLocalStorage();
  return shared[key].run(true, run);
}

export function isDryRun(): boolean {
  return shared[key]?.getStore() === true;
}

/** Returns a success for any write, so that the handler goes on to its wait. */
export function dryResponse(body: { Entries?: { Id: string }[] } = {}): object {
  return { ...body, Successful: body.Entries?.map(({ Id }) => ({ Id, MessageId: noId })) };
}
