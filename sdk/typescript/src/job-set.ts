import { checkName, checkOptions } from "./check.js";
import { camelCase, type Http, pathOf } from "./http.js";
import { type WaitOptions, waitFor } from "./wait.js";

/** How the members of a set have ended. */
export interface SetCounts {
  name: string;
  total: number;
  done: number;
  dead: number;
  cancelled: number;
  expired: number;
}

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

/** A set counts jobs, and can send one when all have ended. */
export class JobSet {
  readonly name: string;
  readonly #http: Http;
  readonly #path: string;

  /** @internal */
  constructor(http: Http, name: string) {
    this.name = checkName("The name of a set", name);
    this.#http = http;
    this.#path = pathOf("sets", name);
  }

  /** Lets the set end. From now on, only follow-up jobs of its members can join. */
  async seal(): Promise<SetStatus> {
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

  /** Deletes the set, which then never sends its job. It returns false if there was no such set. */
  async delete(
    options: {
      /** Deletes its open members, too. That needs the right manage on their queues. Default: false. */
      cancel?: boolean;
    } = {},
  ): Promise<boolean> {
    checkOptions(options, ["cancel"]);
    return this.#http.delete({ method: "DELETE", path: this.#path + (options.cancel ? "?cancel=true" : "") }, "set_not_found");
  }

  async #look(wait: number, deadline: number, signal?: AbortSignal): Promise<SetStatus> {
    const path = this.#path + (wait ? `?wait=${wait}` : "");
    return camelCase(await this.#http.call({ method: "GET", path, expect: "status", isRead: true, wait, deadline, signal }));
  }
}
