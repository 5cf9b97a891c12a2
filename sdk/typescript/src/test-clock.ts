import { checkNumber, checkOptions } from "./check.js";
import { runningWorkers } from "./engine/work.js";
import { Http } from "./net/http.js";
import { readSettings } from "./settings.js";

export interface TestClock {
  /**
   * Skips time, and lets the workers finish at each timer and schedule on the way. Returns the node's
   * new time. It fails after `timeout` seconds of real time, by default 30.
   */
  advance(seconds: number, options?: { timeout?: number | undefined }): Promise<Date>;
}

/** @internal */
export function testClock(url: string, apiKey: string): TestClock {
  return {
    async advance(seconds, options = {}) {
      checkOptions(options, ["timeout"]);
      checkNumber("seconds", seconds, 0, 315_360_000);
      const wait = Math.ceil(checkNumber("timeout", options.timeout ?? 30, 1, 3600));
      const workers = [...runningWorkers]
        .flatMap(([assignments, { signal, untilEmpty }]) => (signal?.aborted || untilEmpty ? [] : assignments))
        .filter(({ connection }) => connection.settings.urls.includes(url))
        .map(({ queue }) => queue);
      const body = { seconds: Math.ceil(seconds), timeout_seconds: wait, workers };
      const http = new Http(readSettings({ url, apiKey, retryTimeout: 0 }));
      try {
        const { time } = await http.call<{ time: string }>({ method: "POST", path: "/cluster/advance", body, wait });
        return new Date(time);
      } finally {
        http.close();
      }
    },
  };
}
