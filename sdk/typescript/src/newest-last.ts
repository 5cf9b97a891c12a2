// Requests can overtake each other, so overlapping replacements could leave an older payload as the last one.

import type { JobSource } from "./job-handle.js";
import type { Entry } from "./message.js";

/** The sends for one key that have not ended. Only the newest one waits, so a busy key builds no backlog. */
interface Line {
  sends: number;
  release?: () => void;
}

const linesOfClients = new WeakMap<object, Map<string, Line>>();

/** @internal Calls send when the older replacements for its key have ended, or when a newer one takes over the wait. */
export async function newestLast<T>({ http, path }: JobSource, entry: Entry, send: () => Promise<T>): Promise<T> {
  const lines = linesOfClients.get(http) ?? new Map<string, Line>();
  const name = `${path} ${entry.MessageDeduplicationId}`;
  const line = lines.get(name) ?? { sends: 0 };
  linesOfClients.set(http, lines.set(name, line));
  line.release?.();
  try {
    if (++line.sends > 1) await new Promise<void>((resolve) => (line.release = resolve));
    return await send();
  } finally {
    if (--line.sends === 0) lines.delete(name);
    else if (line.sends === 1) line.release?.();
  }
}
