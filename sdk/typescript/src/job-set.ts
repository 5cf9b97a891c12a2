import { checkName, checkOptions } from "./check.js";
import { type FastQueueError, hasCode, invalid, toError } from "./errors.js";
import { isDryRun } from "./net/dry-run.js";
import { camelCase, type Http, pathOf } from "./net/http.js";
import type { Queue } from "./queue.js";
import { type FoundJob, membersOf } from "./search.js";
import { awaited, type SetCounts } from "./set-members.js";
import type { Logger } from "./settings.js";
import { type WaitOptions, waitFor } from "./wait.js";
import { log } from "./warnings.js";

export interface SetStatus extends SetCounts {
  queue: string;
  status: "open" | "sealed" | "ended" | "expired";
  /** Members that have not ended. */
  open: number;
  /** The job that the set has sent at its end. */
  messageId?: string;
  /** Why the set could not send that job yet. */
  error?: string;
}

interface Shown extends SetStatus {
  id: string;
  sealed: boolean;
  hasMessage: boolean;
}

interface NewSet {
  name: string;
  queue: string;
  message: object | undefined;
}

/** A set counts jobs, and can send one when all have ended. */
export class JobSet {
  readonly name: string;
  readonly #http: Http;
  readonly #path: string;
  /** The set as createSet has seen it. Without it, the handle means any set with its name. */
  #own: Shown | undefined;
  #existOk = false;

  /** @internal */
  constructor(http: Http, name: string) {
    this.name = checkName("The name of a set", name);
    this.#http = http;
    this.#path = pathOf("sets", name);
  }

  /** @internal */
  async create(body: NewSet, existOk: boolean, logger: Logger): Promise<void> {
    this.#existOk = existOk;
    this.#http.sealedSets.delete(this.name);
    try {
      this.#own = await this.#post(body);
    } catch (error) {
      if (!hasCode(error, "set_exists") || !(existOk || error.outcome === "unknown")) throw error; // else an earlier attempt has created it
      if (existOk) this.#own = await this.#resume(body, error);
    }
    if (!this.#own?.sealed) return;
    log(logger, `set ${this.name} is sealed already, so members that are sent again are skipped.`);
    this.#http.sealedSets.add(this.name);
  }

  /** Lets the set end. From now on, only follow-up jobs and children of its members can join. A second seal changes nothing. */
  async seal(): Promise<SetStatus> {
    if (this.#existOk && [...awaited].some(([attempt, sets]) => !attempt.hasReturned && sets.has(this.name))) {
      const why = `Set ${this.name} would end without the jobs of job.send, which are sent only when the handler returns.`;
      throw invalid(`${why} Send them with queue.sendMany.`);
    }
    await this.#beforeChange();
    return camelCase(await this.#http.call({ method: "POST", path: `${this.#path}/seal`, expect: "status" }));
  }

  /** Returns the counts so far. */
  status(): Promise<SetStatus> {
    return this.#look(0, Infinity);
  }

  /** Waits until the set has ended or expired. Only a sealed set can end. */
  wait(options: WaitOptions = {}): Promise<SetStatus> {
    return waitFor(this.#http.waits, `Set ${this.name}`, options, async (wait, deadline, signal) => {
      const set = await this.#look(wait, deadline, signal);
      return set.status === "ended" || set.status === "expired" ? set : undefined;
    });
  }

  /**
   * Yields the members that have ended, with their results. Only dead ones and those with `keep` still exist.
   * It reads all kept jobs of the queues, with the right receive, and checks their schema of results. By default, it reads
   * every queue that it may. Members that have moved to a dead-letter queue are left out.
   */
  // biome-ignore lint/suspicious/noExplicitAny: the queues can have any payloads
  async *jobs<Out = unknown>(...queues: Queue<any, Out, any, any>[]): AsyncGenerator<FoundJob<Out>, void> {
    if (!queues.every((queue) => queue?.result)) throw invalid("jobs takes queues from client.queue(name).");
    await this.status();
    yield* membersOf(this.#http, this.name, new Map(queues.map((queue) => [queue.name, queue]))) as AsyncGenerator<FoundJob<Out>>;
  }

  /** Deletes the set, which then never sends its job. It returns false if there was no such set. */
  async delete(
    options: {
      /** Deletes its open members, too. That needs the right manage on their queues. Default: false. */
      cancel?: boolean;
    } = {},
  ): Promise<boolean> {
    checkOptions(options, ["cancel"]);
    try {
      await this.#beforeChange();
    } catch (error) {
      if (hasCode(error, "set_not_found")) return false;
      throw error;
    }
    return this.#http.delete({ method: "DELETE", path: this.#path + (options.cancel ? "?cancel=true" : "") }, "set_not_found");
  }

  async #post(body: NewSet): Promise<Shown> {
    return camelCase(await this.#http.call({ method: "POST", path: "/sets", body, expect: "name" }));
  }

  /** Continues with the set of an earlier attempt. */
  async #resume(body: NewSet, exists: FastQueueError): Promise<Shown> {
    const set = await this.#look(0, Infinity);
    if (set.queue !== body.queue || set.hasMessage !== Boolean(body.message)) {
      exists.message = `409 set_exists: Set ${this.name} differs in its queue or in having a job, so existOk does not apply.`;
      throw exists;
    }
    if (set.status !== "expired") return set;
    // It has sent nothing, and never will. The keys of open members could keep them out of a new set, which would end too early.
    if (set.open > 0) {
      const detail = `Set ${this.name} has expired without its seal. It can begin again when its open members have ended.`;
      throw toError({ code: "set_expired", status: 409, detail });
    }
    await this.delete();
    return this.#post(body);
  }

  /** The API knows a set only by its name, so this looks first. */
  async #beforeChange(): Promise<void> {
    this.#http.sealedSets.delete(this.name);
    if (this.#own && !isDryRun()) await this.status();
  }

  async #look(wait: number, deadline: number, signal?: AbortSignal): Promise<Shown> {
    const path = this.#path + (wait ? `?wait=${wait}` : "");
    const set = camelCase<Shown>(await this.#http.call({ method: "GET", path, expect: "status", isRead: true, wait, deadline, signal }));
    if (!this.#own || this.#own.id === set.id) return set;
    throw toError({ code: "set_not_found", status: 404, detail: `Set ${this.name} was deleted, and a newer set has its name.` });
  }
}
