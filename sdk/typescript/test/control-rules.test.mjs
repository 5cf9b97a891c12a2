// Sends in steps, waitAny, stops, timeouts and restarts without a node.

import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { GiveUp, isFailure, RetryAfter, StepFailedError } from "../dist/index.js";
import { statusOf } from "../dist/job-handle.js";
import { run, timedOut } from "../dist/testing.js";
import { deliver } from "./deliver.mjs";
import { failure, until } from "./helpers.mjs";

const signal = (Name, Value) => ({ Kind: "signal", Name, Value });
const stop = (Ends, Name) => ({ Kind: "stop", Ends, Name, Value: "why" });
const payloads = (jobs) => jobs.map((job) => job.data ?? job.MessageBody);
const giveUp = () => Promise.reject(new GiveUp("jam"));

test("parallel steps have their own sends, also after a wait has ended the run", async ({ expect }) => {
  const { writes, Wait, log } = await deliver((job) => {
    const ask = (n) => job.step(`ask ${n}`, () => sleep(1).then(() => job.send("mails", n)));
    return Promise.all([ask(1), ask(2), job.wait("nap", 1)]);
  });
  expect(writes.map(({ Step, Send }) => `${Step.Name}: ${payloads(Send)}`)).toEqual(["ask 1: 1", "ask 2: 2"]);
  expect([Wait.Name, log]).toEqual(["nap", ""]);
});

test("a dead job has sent only the jobs of its successful steps", async ({ expect }) => {
  const { state, followUps } = await run(async (job) => {
    job.send("mails", "outside");
    await job.step("good", () => job.send("mails", "good"));
    await job.step("bad", () => giveUp(job.send("mails", "bad")));
  }, 0);
  expect([state, payloads(followUps)]).toEqual(["dead", ["good"]]);
});

test.for([
  [(job) => job.waitAny([], 1), "1 to 16 names"],
  [(job) => job.waitAny("approve", 1), "1 to 16 names"],
  [(job) => job.waitAny([..."abcdefghijklmnopq"], 1), "1 to 16 names"],
  [(job) => job.waitAny(["a", ""], 1), "1 to 128 bytes"],
  [(job) => job.wait("a", 1, { stoppable: "no" }), "true or false"],
  [(job) => job.call("c", "q", 1, { timeout: 0 }), "above 0"],
  [(job) => job.step("s", () => 1, { timeout: 0 }), "timeout must be"],
  [(job) => job.step("s", () => job.restart(1)), "inside a step"],
  [(job) => job.step("s", () => job.send("q", NaN)), "JSON"],
  [(job, half = "x".repeat(1 << 19)) => job.send("q", half) ?? job.restart(half), "new payload and"],
  [(job) => job.restart(), "JSON"],
  [(job) => void job.restart(1), "not awaited"],
])("%s makes the job dead", async ([handler, text], { expect }) => {
  const reason = expect.stringMatching(`^invalid_step: .*${text}`);
  expect(await deliver(handler)).toMatchObject({ Dead: true, writes: [], Error: reason });
});

test("waitAny takes the oldest signal, and only the timeouts and stops of its first name", async ({ expect }) => {
  const timeout = (Name) => ({ Kind: "timeout", Name });
  const others = [timeout("b"), stop("signal", "b"), stop("sleep", "a")];
  const Steps = [...others, signal("b", "1"), timeout("a"), signal("a", "2"), stop("signal", "a"), signal("b", "3")];
  const seen = [];
  const codeOf = (error) => (isFailure(error) ? error.code : Promise.reject(error));
  const handler = async (job) => {
    for (;;) seen.push(await job.waitAny(["a", "b", "a"], 1).then(({ name, value }) => name + value, codeOf));
  };
  const { Wait } = await deliver(handler, { Steps });
  expect(seen).toEqual(["b1", "signal_timeout", "a2", "job_stopped", "b3"]);
  expect(Wait).toEqual({ Kind: "signal", Name: "a", OtherNames: ["b"], Stoppable: true, Read: 8 });
});

test("a stop comes after running steps, needs no room, and cancels even if it is wrapped", async ({ expect }) => {
  const full = Array.from({ length: 998 }, (_, i) => ({ Kind: "step", Name: `s${i}` }));
  const handler = async (job) => {
    job.send("mails", 1);
    const cause = await failure(Promise.all([job.step("pay", () => sleep(20)), job.wait("nap", 1)]));
    await job.step("refund", () => {});
    throw new Error("wrapped", { cause });
  };
  const writes = [{ Step: { Name: "pay", Parallel: true } }, { Step: { Name: "refund" } }];
  expect(await deliver(handler, { Steps: [...full, stop("sleep", "nap")] })).toEqual({ Stopped: true, writes, log: "" });
});

test("a failed clean-up wins over a stop, and a failed step over a restart", async ({ expect }) => {
  const cleanUp = async (job) => {
    throw new AggregateError([await failure(job.wait("nap", 1)), await failure(job.step("undo", giveUp))]);
  };
  expect(await deliver(cleanUp, { Steps: [stop("sleep", "nap")] })).toMatchObject({ Dead: true, FailedStep: "undo" });
  for (const fail of [giveUp, () => Promise.reject("jam")]) {
    const ending = await deliver((job) => Promise.all([job.step("s", fail), job.restart(1)]));
    expect([ending.Error, ending.Restart]).toEqual(['step "s": jam', undefined]);
  }
});

test.for([new Error("late"), new RetryAfter(1)])(
  "a timeout tells only its step, whose %s then fails the try",
  async (error, { expect }) => {
    const handler = async (job) => {
      const slow = () => until(() => job.signal.aborted).then(() => Promise.reject(error));
      const other = () => sleep(50).then(() => job.signal.aborted);
      const [{ reason }, isOtherTold] = await Promise.all([
        failure(job.step("slow", slow, { timeout: 0.001, attempts: 1 })),
        job.step("other", other, { timeout: 600 }),
      ]);
      return [reason.split(":")[0], isOtherTold, job.signal.aborted];
    };
    expect((await deliver(handler)).Result).toBe('["timeout",false,false]');
  },
);

test("the signal of a step follows that of its job", async ({ expect }) => {
  const cancel = new AbortController();
  const work = ({ signal }) => {
    cancel.abort();
    signal.throwIfAborted();
  };
  const { error } = await run((job) => job.step("s", () => work(job), { timeout: 600 }), 0, { signal: cancel.signal });
  expect(error.code).toBe("lease_lost");
});

test("a test run follows restarts up to a limit or a stop", async ({ expect }) => {
  const count = async (job) => {
    await job.wait("nap", 1, { stoppable: false });
    job.send("mails", await job.step("read", () => job.data));
    return job.data < 3 ? job.restart(job.data + 1) : "end";
  };
  const { result, restarts, followUps } = await run(count, 1);
  expect([result, restarts, payloads(followUps)]).toEqual(["end", 2, [1, 2, 3]]);
  await expect(run(count, 1, { maxRestarts: 1 })).rejects.toThrow("raise maxRestarts");
  expect(await run(count, 1, { stop: { at: "nap" } })).toMatchObject({ stopped: true, restarts: 1, error: { step: "restart" } });
  expect(await run(count, 1, { stop: { at: "restart" } })).toMatchObject({ stopped: true, followUps: [] });
  expect((await run(count, 1, { diedIn: "q" })).state).toBe("dead");
});

test("a test run chooses a signal, stops a call, and lets a child time out", async ({ expect }) => {
  const { result } = await run((job) => job.waitAny(["a", "b"], 1), 0, { signals: { b: [7] } });
  expect(result).toEqual({ name: "b", value: 7 });
  const ship = (job) => job.call("ship", "q", 1, job.data);
  const stopped = await run(ship, {}, { stop: { at: "ship", reason: "why" } });
  expect(stopped).toMatchObject({ state: "dead", stopped: true, steps: [], children: [], error: { reason: "why" } });
  expect(stopped.error).not.toBeInstanceOf(StepFailedError);
  expect(isFailure(stopped.error)).toBe(true);
  const children = { ship: [timedOut] };
  expect((await run(ship, { timeout: 1 }, { children })).error.reason).toBe("timeout");
  await expect(run(ship, {}, { children })).rejects.toThrow("has no timeout");
});

test("a status has a recorded stop beside its steps", ({ expect }) => {
  const Steps = [signal("go"), stop("sleep", "nap")];
  const status = statusOf({ Steps, Stop: { Reason: "why", Recorded: true } });
  expect(status).toMatchObject({ steps: [{ kind: "signal" }], stop: { reason: "why", at: "nap" } });
});

test("a restart reports unread payloads, even if there are none", async ({ expect }) => {
  const unread = async (handler) => {
    const { Restart } = await deliver(handler, { Steps: [{ ...signal("message", "1"), Sent: 1 }] });
    return Restart.UnreadSignals;
  };
  expect(await unread((job) => job.restart(0))).toEqual([1]);
  expect(await unread(async (job) => job.restart(await job.waitFor("message", 1)))).toEqual([]);
});

test.for([
  ["update", { ifExists: "update" }],
  ["once", { once: true }],
  ["signal", { asSignal: true }],
])("a test run shows a send with ifExists %s", async ([ifExists, shown], { expect }) => {
  const { followUps } = await run((job) => job.send("mails", 1, { key: "k", ifExists }), 0);
  expect(followUps).toEqual([{ queue: "mails", data: 1, key: "k", ...shown }]);
});

test("a stop spares the calls of a clean-up", async ({ expect }) => {
  const pages = async (job) => {
    await job.call("page 0", "pages", 0).catch(async (error) => {
      if (!isFailure(error)) throw error;
      await job.call("refund", "refunds", 0);
      await job.call("release", "seats", 0);
    });
    await job.call("page 1", "pages", 1);
  };
  const children = { "page 0": [new Error("down")], refund: [1], release: [1] };
  expect(await run(pages, 1, { stop: { at: "refund" }, children })).toMatchObject({ stopped: true, error: { step: "page 1" } });
});

test("a loop that swallows its stop is dead", async ({ expect }) => {
  const remind = async (job) => {
    for (let turn = 0; turn < 3; turn++) {
      await job.wait("remind", 60).catch((error) => {
        if (!isFailure(error)) throw error;
      });
    }
  };
  const { state, error } = await run(remind, 1, { stop: { at: "remind" } });
  expect([state, error.message]).toEqual(["dead", expect.stringContaining("stop_swallowed")]);
});
