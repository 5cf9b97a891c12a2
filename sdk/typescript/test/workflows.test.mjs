// What workers, child processes and producers exchange with a node about tries, calls and warnings.

import { createServer } from "node:net";
import { test } from "vitest";
import { GiveUp } from "../dist/index.js";
import { failure, forward, listen, newClient, newQueue, startWorker, until } from "./helpers.mjs";

const module = new URL("./modules/workflows.mjs", import.meta.url);
const waiting = (job) => until(() => job.status().then((status) => status.waiting && status));

test("a last failure stays while another step fails its attempts", async (t) => {
  const queue = await newQueue({ maxAttempts: 5, retryDelay: 0 });
  let [payments, mails] = [0, 0];
  const pay = () => Promise.reject(`declined ${++payments}`);
  const mail = () => ++mails === 3 || Promise.reject("jam");
  startWorker(t, queue, (job) => Promise.all([job.step("pay", pay, { attempts: 1 }), job.step("mail", mail)]));
  t.expect((await failure((await queue.send(0)).result())).reason).toContain("declined 1");
  t.expect([payments, mails]).toEqual([1, 3]);
});

test("a crash of a child process counts, also beside a wait", async (t) => {
  const queue = await newQueue({ maxAttempts: 3, retryDelay: 0 });
  startWorker(t, queue, module);
  t.expect(await (await queue.send("crash")).result()).toEqual([t.expect.stringMatching(/^process_died/), 2]);
  t.expect((await failure((await queue.send("crashBesideWait")).result())).reason).toMatch(/^process_died/);
});

test("unread signals are logged for each job", async (t) => {
  const queue = await newQueue({ maxAttempts: 3 });
  const jobs = await queue.sendMany([{ data: 1 }, { data: 2 }]);
  for (const job of jobs) await job.signal("vote");
  const { logs, stop } = startWorker(t, queue, (job) => job.step("pay", () => {}));
  for (const job of jobs) await job.result();
  await stop();
  const count = (pattern) => logs.filter((line) => pattern.test(line)).length;
  t.expect(count(/unread_signals.*vote/)).toBe(2);
});

test("a call keeps its progress, and its items match the hashes of the node", async (t) => {
  const [parents, children] = [await newQueue(), await newQueue()];
  const items = [{ data: "ä" }, { data: "b" }];
  startWorker(t, parents, (job) => {
    job.progress("billing");
    return job.callMany("bills", children, items.reverse());
  });
  const parent = await parents.send(0);
  t.expect((await waiting(parent)).progress).toBe("billing");
  startWorker(t, children, (job) => job.data);
  t.expect(await parent.result()).toEqual(["ä", "b"]);
});

test.for([
  [false, "children_postponed"],
  [true, "waits for room"],
])("with untilEmpty %s, a call to a full queue logs %s", async ([untilEmpty, text], t) => {
  const [parents, children] = [await newQueue(), await newQueue({ maxLength: 1 })];
  const [parent, obstacle] = [await parents.send(0), await children.send(0)];
  const { logs } = startWorker(t, parents, (job) => job.callMany("c", children, [{ data: 1 }, { data: 2 }]), { untilEmpty, drainTime: 0 });
  await until(() => logs.length > 0);
  t.expect(logs[0]).toContain(text);
  if (untilEmpty) await until(async () => (await parent.status()).progress);
  await obstacle.cancel();
  t.expect((await waiting(parent)).progress).toBeUndefined();
});

test("a retry warns of a failure that stays, and redo repeats the step despite a lost response", async (t) => {
  const queue = await newQueue();
  let runs = 0;
  const ship = () => (++runs === 1 ? Promise.reject(new GiveUp("jam")) : runs);
  startWorker(t, queue, (job) => job.step("ship", ship).finally(() => job.step("report", () => {})));
  const logs = [];
  let losses = 0;
  const url = await listen(t, createServer(forward((chunk) => chunk.includes('{"State"') && losses-- === 1)));
  const job = await newClient({ url, logger: { warn: (line) => logs.push(line) } })
    .queue(queue.name)
    .send(0);
  await failure(job.result());
  await job.retry();
  t.expect(logs.join()).toMatch(/failure_stays.*ship/);
  await failure(job.result());
  await t.expect(job.retry({ redo: "ship" })).rejects.toThrow("an array");
  await t.expect(job.retry({ redo: ["unknown"] })).rejects.toThrow("invalid_step");
  losses = 1;
  await job.retry({ redo: ["ship"] });
  t.expect([await job.result(), losses]).toEqual([2, -1]);
  const scheduled = await queue.send(0, { delay: 3600 });
  await t.expect(scheduled.retry()).rejects.toThrow("wrong_state");
});

test("the entries of a dead letter name their queue", async (t) => {
  const letters = await newQueue();
  const queue = await newQueue({ maxAttempts: 1, deadLetterQueue: letters.name });
  startWorker(t, queue, (job) => job.step("ship", () => Promise.reject(new GiveUp())));
  const { id } = await queue.send(0);
  await until(async () => (await letters.details()).ready);
  t.expect((await letters.job(id).status()).steps[0].savedIn).toBe(queue.name);
});
