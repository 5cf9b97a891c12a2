// What running jobs and JobSet both know about the members of sets.

/** How the members of a set have ended. */
export interface SetCounts {
  name: string;
  total: number;
  done: number;
  dead: number;
  cancelled: number;
  expired: number;
}

/** The names of the sets to which running handlers will send follow-up jobs, although their own jobs are no members. */
export const awaited = new Map<{ readonly hasReturned: boolean }, Set<string>>();

export function noteFollowUp(attempt: { readonly hasReturned: boolean }, set: string): void {
  if (!awaited.has(attempt)) {
    for (const other of awaited.keys()) if (other.hasReturned) awaited.delete(other);
  }
  awaited.set(attempt, (awaited.get(attempt) ?? new Set<string>()).add(set));
}
