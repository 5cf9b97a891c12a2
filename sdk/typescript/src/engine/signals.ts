import { performance, setTimeout } from "../clock.js";

const names = ["SIGTERM", "SIGINT"] as const;
/** A terminal and a wrapper such as npm both pass on the same Ctrl-C. */
export const sameStopMs = 300;

type Listener = (isRepeated: boolean) => void;

/** Each listener has the time of its first signal. */
const listeners = new Map<Listener, number | undefined>();

/** Calls a listener for SIGTERM and SIGINT, until the returned function is called. Handlers of the application still run. */
export function onStopSignal(listener: Listener): () => void {
  if (listeners.size === 0) for (const name of names) process.on(name, handle);
  listeners.set(listener, undefined);
  const remove = () => {
    listeners.delete(listener);
    if (listeners.size === 0) for (const name of names) process.off(name, handle);
  };
  // Without a handler, the second signal of one stop would kill the process during the application's own cleanup.
  return () => (listeners.get(listener) === undefined ? remove() : void setTimeout(remove, sameStopMs).unref());
}

function handle(): void {
  const now = performance.now();
  for (const [listener, first] of listeners) {
    if (first === undefined) listeners.set(listener, now);
    listener(first !== undefined && now - first > sameStopMs);
  }
}
