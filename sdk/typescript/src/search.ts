// Finds jobs in several queues: by a key or an ID, or as the members of a set.

import { checkKey, checkOptions } from "./check.js";
import { hasCode } from "./errors.js";
import { type JobStatus, type Peeked, statusOf } from "./job-handle.js";
import { type Http, pathOf } from "./net/http.js";
import type { Codec } from "./values/codec.js";
import { untyped } from "./values/json.js";

/** A job from `client.find` or `set.jobs`, as it was at that moment. */
export interface FoundJob<Out = unknown> extends JobStatus {
  queue: string;
  key: string | undefined;
  group: string | undefined;
  /** The payload as plain JSON, or as a string if it is text. */
  data: unknown;
  /** Only a job that is done has one. */
  result: Out | undefined;
}

/** @internal How a queue's payloads and results are read. */
export interface Reader {
  payload: Codec;
  result: Codec;
}

const idPattern = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
const queuesPerPage = 100;
const endedStates = ["finished", "dead"] as const;

async function foundJob(job: Peeked, queue: string, reader?: Reader): Promise<FoundJob> {
  let result = job.Result ? untyped(job.Result) : undefined;
  if (reader && job.State === "done") result = await (job.Result ? reader.result.decode(job.Result) : reader.result.decodeMissing());
  const data = reader?.payload.isText ? job.Body : untyped(job.Body);
  return { ...statusOf(job), queue, key: job.MessageDeduplicationId, group: job.MessageGroupId, data, result };
}

/** @internal */
export async function find(http: Http, key: string, options: { group?: string | undefined }): Promise<FoundJob[]> {
  checkOptions(options, ["group"]);
  const queries = [new URLSearchParams({ key: checkKey(key), ...(options.group ? { group: options.group } : {}) })];
  if (idPattern.test(key)) queries.push(new URLSearchParams({ id: key })); // many keys are UUIDs, too
  const jobs = new Map<string, FoundJob>();
  for (const query of queries) {
    for (;;) {
      const page = await findPage(http, query);
      for (const job of page.jobs) jobs.set(`${job.Queue}/${job.MessageId}`, await foundJob(job, job.Queue));
      if (!page.next) break;
      query.set("after", page.next);
    }
  }
  return [...jobs.values()];
}

async function findPage(http: Http, query: URLSearchParams): Promise<{ jobs: (Peeked & { Queue: string })[]; next?: string }> {
  try {
    return await http.call({ method: "GET", path: `/jobs?${query}`, expect: "jobs", isRead: true });
  } catch (error) {
    if (hasCode(error, "invalid") && query.has("id")) return { jobs: [] }; // this UUID can be no ID
    throw error;
  }
}

/** @internal Yields the ended members of a set, which does not record their queues. Without given ones, it reads all that it may. */
export async function* membersOf(http: Http, set: string, given: Map<string, Reader>): AsyncGenerator<FoundJob> {
  const lists = given.size > 0 ? [...given.keys()].flatMap((name) => endedStates.map((state) => ({ name, state }))) : allLists(http);
  let forbidden: unknown;
  let hasFound = false;
  for await (const { name, state } of lists) {
    try {
      for await (const job of peekAll(http, name, { Set: set, State: state })) {
        if (job.DeadLetterQueueSource) continue; // the set has counted it as dead, whatever happens to it later
        hasFound = true;
        yield await foundJob(job, name, given.get(name));
      }
    } catch (error) {
      if (given.size > 0 || !(hasCode(error, "forbidden") || hasCode(error, "queue_not_found"))) throw error;
      if (error.code === "forbidden") forbidden = error;
    }
  }
  if (forbidden && !hasFound) throw forbidden;
}

async function* peekAll(http: Http, queue: string, Filter: object): AsyncGenerator<Peeked> {
  const body = { Action: "PeekMessage", Filter, After: undefined as string | undefined };
  const call = { method: "POST", path: pathOf("queue", queue), body, expect: "Messages", isRead: true } as const;
  do {
    const page = await http.call<{ Messages: Peeked[]; Next?: string }>(call);
    yield* page.Messages;
    body.After = page.Next;
  } while (body.After);
}

/** Yields each queue with each state in which it has ended jobs. */
async function* allLists(http: Http): AsyncGenerator<{ name: string; state: string }> {
  const query = new URLSearchParams({ details: "true", limit: String(queuesPerPage) });
  for (;;) {
    const call = { method: "GET", path: `/queues?${query}`, expect: "queues", isRead: true } as const;
    const { queues } = await http.call<{ queues: { name: string; finished: number; dead: number }[] }>(call);
    for (const queue of queues) {
      yield* endedStates.filter((state) => queue[state] > 0).map((state) => ({ name: queue.name, state }));
      query.set("after", queue.name);
    }
    if (queues.length < queuesPerPage) return;
  }
}
