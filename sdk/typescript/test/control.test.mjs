// Sends in steps, waitAny, stops, timeouts and restarts with a node.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { z } from "zod";
import { GiveUp, Worker } from "../dist/index.js";
import { client, failure, newQueue, startWorker, until } from "./helpers.mjs";
import handler from "./modules/control.mjs";

const module = new URL("./modules/control.mjs", import.meta.url);
const places = [
  ["the main thread", handler],
  ["a child process", module],
];
const waiting = (job) => until(() => job.status().then((status) => status.waiting && status));

/** Returns a queue without room for two more follow-up jobs. */
async function fullQueue() {
  const queue = await newQueue({ maxLength: 1 });
  return [queue, await queue.send("obstacle")];
}

function sendTwo(job, queue) {
  job.send(queue, 1);
  job.send(queue, 2);
}

test.for(places)("in %s, a job restarts, asks, and is answered or stopped", async ([, work], t) => {
  const [queue, mails] = [await newQueue({}, { payload: z.string() }), await newQueue()];
  const { logs } = startWorker(t, queue, work);
  const attributes = { mails: mails.name };
  const answered = await queue.send("restart", { attributes });
  t.expect(await waiting(answered)).toMatchObject({ restarts: 1, steps: [{ sent: 1 }], waiting: { otherNames: ["reject"] } });
  t.expect((await mails.details()).ready).toBe(1);
  await answered.signal("reject", "ada");
  t.expect(await answered.result()).toEqual({ name: "reject", value: "ada" });
  t.expect(await answered.stop()).toBe(false);

  const stopped = await queue.send("ask", { attributes, key: "k" });
  await waiting(stopped);
  await t.expect(stopped.stop("ä".repeat(129))).rejects.toThrow("258 bytes");
  t.expect(await queue.job({ key: "k" }).stop()).toBe(true);
  t.expect((await failure(stopped.result())).state).toBe("cancelled");
  t.expect([(await mails.details()).ready, logs]).toEqual([2, []]);

  const { reason } = await failure((await queue.send("badRestart")).result());
  t.expect(reason).toMatch(/job.restart.*does not match its schema/);
  t.expect(await (await queue.send("listen")).result()).toMatch(/^timeout: /);
});

test("a stop passes a wait that is not stoppable, and ends only one", async (t) => {
  const queue = await newQueue();
  startWorker(t, queue, async (job) => {
    await job.waitFor("first", Infinity, { stoppable: false });
    const { step, reason } = await failure(job.wait("nap", 600));
    await job.wait("nap", 0);
    return [step, reason];
  });
  const job = await queue.send(0);
  await waiting(job);
  await job.stop("17");
  t.expect((await job.status()).stop).toMatchObject({ reason: "17", recorded: false });
  await job.signal("first");
  t.expect(await job.result()).toEqual(["nap", "17"]);
});

test("a call ends with its timeout or a stop, and so does a loop of restarts", async (t) => {
  const [queue, idle] = [await newQueue(), await newQueue()];
  startWorker(t, queue, async (job) => {
    const work = job.data ? job.call("ship", idle, 0, { timeout: job.data }) : job.restart(0);
    const { name, step, reason } = await failure(work);
    return `${name} ${step} ${reason}`;
  });
  t.expect(await (await queue.send(0.1)).result()).toBe("ChildFailedError ship timeout");
  const caller = await queue.send(600);
  await waiting(caller);
  await caller.stop("why");
  t.expect(await caller.result()).toBe("StoppedError ship why");
  const loop = await queue.send(0);
  await until(async () => (await loop.status()).restarts);
  await loop.stop("why");
  t.expect(await loop.result()).toBe("StoppedError restart why");
});

test.for(places)("in %s, a restart keeps the latest progress", async ([, place], t) => {
  const queue = await newQueue();
  startWorker(t, queue, place);
  t.expect((await waiting(await queue.send("pages"))).progress).toBe("page 2");
});

test("a step that ignores its timeout is killed with its child process", async (t) => {
  const queue = await newQueue({ retryDelay: 0 });
  startWorker(t, queue, module);
  t.expect(await (await queue.send("block")).result()).toMatch(/^time_limit: step "slow"/);
});

test("in the main thread, the worker logs such a step, and saves its late value", async (t) => {
  const queue = await newQueue();
  const isLogged = () => logs.join().includes('step "slow": It still runs');
  const { logs } = startWorker(t, queue, (job) => job.step("slow", () => until(isLogged), { timeout: 0.01 }));
  t.expect(await (await queue.send(0)).result()).toBe(true);
});

test("the time limit stands still during a step with a timeout, and then goes on", async (t) => {
  const queue = await newQueue({ maxAttempts: 1 });
  const work = async (job) => {
    const value = await job.step("long", () => sleep(3000, "saved", { signal: job.signal }), { timeout: 600 });
    await until(() => job.signal.aborted);
    return [value, job.signal.reason.code];
  };
  startWorker(t, queue, work, { timeLimit: 2 });
  t.expect(await (await queue.send(0)).result()).toEqual(["saved", "time_limit"]);
});

test.for(["step", "restart"])("a %s waits for room without running again", async (kind, t) => {
  const [queue, [mails, obstacle]] = [await newQueue(), await fullQueue()];
  let runs = 0;
  const { logs } = startWorker(t, queue, async (job) => {
    const send = () => ++runs && sendTwo(job, mails);
    if (kind === "step") await job.step("ask", send);
    else if (job.data === 0) {
      send();
      await job.restart(1);
    }
    await job.wait("nap", 600);
  });
  const job = await queue.send(0);
  await until(() => logs.length > 0);
  t.expect(logs[0]).toContain(`waits for room for its follow-up jobs in ${mails.name}`);
  if (kind === "step") await until(async () => (await job.status()).progress);
  await obstacle.cancel();
  t.expect((await waiting(job)).progress).toBeUndefined();
  t.expect([runs, (await mails.details()).ready]).toEqual([1, 2]);
});

test("a waiting save lends its shared slot to the queue that is full", async (t) => {
  const [queue, [mails]] = [await newQueue(), await fullQueue()];
  await mails.update({ paused: true });
  const [logs, events, stop] = [[], [], new AbortController()];
  const worker = new Worker({ concurrency: 1, signal: stop.signal, logger: { warn: (text) => logs.push(text) } });
  worker.add(queue, (job) => job.step("ask", () => sendTwo(job, mails)));
  worker.add(mails, (job) => events.push(job.data));
  const ended = worker.run();
  t.onTestFinished(() => {
    stop.abort();
    return ended;
  });
  const job = await queue.send(0);
  await until(() => logs.join().includes("waits for room"));
  await mails.update({ paused: false });
  await job.result();
  await until(() => events.length === 3);
});

test("a save waits for a missing queue, and a final rejection makes the job dead", async (t) => {
  const [queue, late] = [await newQueue(), client.queue(randomUUID())];
  const { logs } = startWorker(t, queue, (job) => job.step("ask", () => job.send(late, 0, job.data)));
  const job = await queue.send({});
  await until(() => logs.join().includes("waits up to 15 seconds"));
  await late.create();
  await job.result();
  const { reason } = await failure((await queue.send({ group: "g".repeat(200) })).result());
  t.expect(reason).toMatch(`follow_up_rejected: A follow-up job for ${late.name}`);
});

test("payloads of plain text become signals, and unread ones outlast a restart and the job", async (t) => {
  const queue = await newQueue({}, { text: true });
  const items = ["read", "b", "plain", "read", "e"].map((data) => ({ data }));
  const jobs = await queue.sendMany(items, { key: "cart", ifExists: "signal" });
  t.expect(jobs.map((job) => job.duplicate)).toEqual([false, true, true, true, true]);
  const seen = [];
  const { logs, stop } = startWorker(t, queue, async (job) => {
    seen.push(job.data);
    if (job.data === "read") seen.push(await job.waitFor("message", 600));
    if (seen.at(-1) === "b") await job.restart("again");
  });
  await until(async () => logs.length > 0 || (await queue.details()).messageCount === 0);
  await stop();
  t.expect([seen.join(), logs]).toEqual(["read,b,again,plain,read,e", []]);
});

test("once finds a dead job, whose notice waits for its queue", async (t) => {
  const notices = await newQueue();
  const queue = await newQueue({ onDead: notices.name });
  await notices.delete();
  startWorker(t, queue, () => Promise.reject(new GiveUp()));
  const send = () => queue.send(0, { key: "k", ifExists: "once" });
  const job = await send();
  await failure(job.result());
  t.expect(await send()).toMatchObject({ id: job.id, duplicate: true });
  t.expect((await queue.details()).pendingNotices).toBe(1);
});
