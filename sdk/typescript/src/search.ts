// Finds jobs in several queues: by a key, an ID or a filter, or as the members of a set.

import { checkKey, checkOptions } from "./check.js";
import { hasCode } from "./errors.js";
import { type JobFilter, queryOf } from "./job-filter.js";
import { type JobState, type JobStatus, type Peeked, statusOf } from "./job-handle.js";
import type { Http } from "./net/http.js";
import { pagesOf } from "./net/pages.js";
import type { Codec } from "./values/codec.js";
import { untyped } from "./values/json.js";

/** A job from `client.jobs`, `client.find` or `set.jobs`, as it was at that moment. */
export interface FoundJob<Out = unknown> extends JobStatus {
  queue: string;
  key: string | undefined;
  group: string | undefined;
  /** The payload as plain JSON, or as a string if it is text. */
  data: unknown;
  /** Only a job that is done has one. */
  result: Out | undefined;
}

/** The result of `client.count`. */
export interface JobCounts {
  total: number;
  /** The count has stopped at 10,000 jobs, so there can be more. */
  more: boolean;
  /** For each queue with such jobs, their number in each state. */
  queues: Record<string, Partial<Record<JobState, number>>>;
}

/** @internal How a queue's payloads and results are read. */
export interface Reader {
  payload: Codec;
  result: Codec;
}

type Located = Peeked & { Queue: string };

const idPattern = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
const endedStates = ["finished", "dead"] as const;

async function foundJob(job: Located, reader?: Reader): Promise<FoundJob> {
  let result = job.Result ? untyped(job.Result) : undefined;
  if (reader && job.State === "done") result = await (job.Result ? reader.result.decode(job.Result) : reader.result.decodeMissing());
  const data = reader?.payload.isText ? job.Body : untyped(job.Body);
  return { ...statusOf(job), queue: job.Queue, key: job.MessageDeduplicationId, group: job.MessageGroupId, data, result };
}

/** @internal */
export async function find(http: Http, key: string, options: { group?: string | undefined }): Promise<FoundJob[]> {
  checkOptions(options, ["group"]);
  const queries: Record<string, string>[] = [{ key: checkKey(key), ...(options.group && { group: options.group }) }];
  if (idPattern.test(key)) queries.push({ id: key }); // many keys are UUIDs, too
  const jobs = new Map<string, FoundJob>();
  for (const query of queries) {
    try {
      for await (const job of search(http, query)) jobs.set(`${job.Queue}/${job.MessageId}`, await foundJob(job));
    } catch (error) {
      if (!(query.id && hasCode(error, "invalid"))) throw error; // otherwise this UUID can be no ID
    }
  }
  return [...jobs.values()];
}

/** @internal */
export async function* jobsWith(http: Http, filter: JobFilter): AsyncGenerator<FoundJob, void> {
  for await (const job of search(http, queryOf(filter))) yield await foundJob(job);
}

/** @internal */
export async function count(http: Http, filter: JobFilter): Promise<JobCounts> {
  type Page = { counts: Record<string, Record<JobState, number>>; more?: boolean };
  const queues = new Map<string, JobCounts["queues"][string]>();
  let total = 0;
  let more = false;
  for await (const page of pagesOf<Page>(http, "/jobs", { ...queryOf(filter), count: "true" }, "counts")) {
    for (const [queue, states] of Object.entries(page.counts)) {
      const sums = queues.get(queue) ?? {};
      queues.set(queue, sums);
      for (const [state, jobs] of Object.entries(states) as [JobState, number][]) {
        sums[state] = (sums[state] ?? 0) + jobs;
        total += jobs;
      }
    }
    more = page.more ?? false;
  }
  return { total, more, queues: Object.fromEntries(queues) };
}

/** @internal Yields the ended members of a set, which does not record their queues. Without given ones, it reads all that it may. */
export async function* membersOf(http: Http, set: string, given: Map<string, Reader>): AsyncGenerator<FoundJob> {
  for (const queue of given.size > 0 ? given.keys() : [undefined]) {
    for (const State of endedStates) {
      for await (const job of search(http, { filter: JSON.stringify({ Set: set, State }), ...(queue && { queue }) })) {
        if (job.DeadLetterQueueSource) continue; // the set has counted it as dead, whatever happens to it later
        yield await foundJob(job, given.get(job.Queue));
      }
    }
  }
}

async function* search(http: Http, query: Record<string, string>): AsyncGenerator<Located> {
  for await (const page of pagesOf<{ jobs: Located[] }>(http, "/jobs", query, "jobs")) yield* page.jobs;
}
