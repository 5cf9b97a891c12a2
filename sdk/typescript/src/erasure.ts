import { checkName } from "./check.js";
import { FastQueueError } from "./errors.js";
import { checkConditions } from "./job-filter.js";
import type { Http } from "./net/http.js";

/** How many jobs and customer schedules `client.erase` has deleted. */
export interface Erased {
  jobs: number;
  schedules: number;
}

/** A job or schedule that an erasure must not delete. The reason names the remedy. */
type Kept = { queue: string; id: string; reason: string };

/** An erasure has deleted all that it may, but some of the group's data is left. */
export class ErasureIncompleteError extends FastQueueError {
  override name = "ErasureIncompleteError";

  constructor(
    readonly erased: Erased,
    readonly kept: Kept[],
  ) {
    const first = kept.slice(0, 3).map(({ queue, id, reason }) => `\n${[queue, id].filter(Boolean).join(" ")}: ${reason}`);
    super({
      code: "erasure_incomplete",
      detail: `The erasure has kept ${kept.length} of the group's items (error.kept):${first.join("")}`,
    });
  }
}

/** @internal */
export async function erase(http: Http, selection: { group: string; prefix?: string }): Promise<Erased> {
  const body = { ...checkConditions(selection, ["group", "prefix"]), after: undefined as string | undefined };
  checkName("group", body.group);
  const erased = { jobs: 0, schedules: 0 };
  const kept: Kept[] = [];
  do {
    const call = { method: "POST", path: "/erasures", body, expect: "jobs" } as const;
    const page = await http.call<Partial<Erased> & { kept?: Kept[]; next?: string }>(call);
    erased.jobs += page.jobs ?? 0;
    erased.schedules += page.schedules ?? 0;
    kept.push(...(page.kept ?? []));
    body.after = page.next;
  } while (body.after);
  if (kept.length > 0) throw new ErasureIncompleteError(erased, kept);
  return erased;
}
