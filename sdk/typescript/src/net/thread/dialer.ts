import { randomUUID } from "node:crypto";
import type { Failure } from "../../errors.js";
import type { Settings } from "../../settings.js";
import { connectStepMs } from "../race.js";
import { dial, type Opened } from "./dial.js";
import { Moment } from "./link-clock.js";

/** A load balancer can choose a silent node again. */
const extraAttempts = 3;

export interface Connection extends Opened {
  url: string;
  authorization: string;
  asked: Moment;
}

/** Chooses the node of a stream. */
export class Dialer {
  readonly #session = randomUUID();
  /** The one after that of the latest connection. */
  #node = 0;

  constructor(readonly settings: Settings) {}

  /** Tries each node, a moment after the one before. While stepMs returns a time, further attempts begin alongside after that time. */
  dial(authorization: string, stepMs: () => number | undefined): Promise<Connection | Failure[]> {
    const { urls } = this.settings;
    const first = this.#node;
    const failures: Failure[] = [];
    let begun = 0;
    let isOver = false;
    let timer: NodeJS.Timeout | undefined;
    return new Promise((resolve, reject) => {
      const finish = (result: Connection | Failure[]) => {
        isOver = true;
        clearTimeout(timer);
        resolve(result);
      };
      const attempt = async (): Promise<void> => {
        const node = (first + begun++) % urls.length;
        const url = urls[node] as string;
        clearTimeout(timer);
        if (begun < urls.length) timer = setTimeout(() => attempt().catch(reject), Math.min(connectStepMs, stepMs() ?? Infinity));
        else if (stepMs() && begun < urls.length + extraAttempts) timer = setTimeout(() => stepMs() && attempt().catch(reject), stepMs());
        const asked = new Moment();
        const dialed = await dial(url, this.#session, authorization, this.settings);
        if ("socket" in dialed) {
          if (isOver) return dialed.socket.terminate();
          this.#node = node + 1;
          return finish({ ...dialed, url, authorization, asked });
        }
        if (isOver) return;
        failures.push(dialed.failure);
        if (isRejection(dialed.failure) || failures.length === Math.max(begun, urls.length)) finish(failures);
        else if (begun < urls.length) await attempt();
      };
      attempt().catch(reject);
    });
  }
}

/** A proxy's own 401 or 403 says nothing about the credential. */
export function isRejection({ status, code }: Failure): boolean {
  return (status === 401 || status === 403) && code !== "bad_response";
}
