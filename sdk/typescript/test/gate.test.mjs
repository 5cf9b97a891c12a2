// The gate in virtual time, with three busy slots and leases of 30 seconds.

import { vi } from "vitest";
import { Gate } from "../src/engine/gate.ts";
import { sequential as test } from "./sequential.mjs";

// The library's clock ignores fake timers. Vitest can replace it only in the source.
vi.mock("../src/clock.ts", () => ({
  performance: { now: () => performance.now() },
  setInterval: (check, ms) => setInterval(check, ms),
  clearInterval: (timer) => clearInterval(timer),
}));

test.for([
  { jobMs: 1e9, lone: 1000, totalMs: 200_000, runs: 0 },
  { jobMs: 60_000, lone: 1, totalMs: 3_600_000, runs: 1 },
  { jobMs: 1000, lone: 20, totalMs: 3_600_000, runs: 20 },
])("$lone lone jobs leave nine tenths of the time to jobs of $jobMs ms", ({ jobMs, lone, totalMs, runs }, t) => {
  vi.useFakeTimers({ toFake: ["performance", "setInterval", "clearInterval"] });
  t.onTestFinished(() => vi.useRealTimers());
  let [now, closed, largestShare, pushes, ran] = [0, 0, 0, 0, 0];
  const ready = new Map(Array.from({ length: lone }, (_, i) => [{ message: { MessageId: `${i}` } }, 20_000]));
  const [line, running] = [new Map(), new Map()];
  const takeDue = (times) => [...times.keys()].filter((job) => times.get(job) <= now && times.delete(job));
  const begin = (ms) => {
    running.set(now, now + ms);
    gate.enter();
  };
  const gate = new Gate({
    oldest: () => Math.min(...running.keys()),
    admit(job) {
      t.expect(running.size).toBe(0);
      line.delete(job);
      ran++;
      begin(1000);
    },
    postpone(job, seconds) {
      line.delete(job);
      ready.set(job, now + 1000 * seconds);
    },
    explain() {},
    resume() {},
  });
  while (now < totalMs && ran < lone) {
    now += 100;
    vi.advanceTimersByTime(100);
    for (const _ of takeDue(running)) gate.leave();
    for (const job of takeDue(line)) {
      gate.leaveLine(job);
      ready.set(job, now);
    }
    if (!gate.isClosed && now - Math.max(...running.keys()) >= jobMs / 3) begin(jobMs);
    for (const job of gate.wantsJobs ? takeDue(ready) : []) {
      pushes++;
      line.set(job, now + 15_000);
      gate.joinLine(job, now);
    }
    if (gate.isClosed) closed += 100;
    largestShare = Math.max(largestShare, closed / now);
  }
  t.expect(largestShare).toBeLessThanOrEqual(0.1);
  t.expect(ran).toBe(runs);
  t.expect(pushes).toBeLessThanOrEqual(lone + now / 50);
});
