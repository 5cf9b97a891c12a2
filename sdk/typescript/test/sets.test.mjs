// Sets in handlers that are retried, and their members.

import http from "node:http";
import { test } from "vitest";
import { z } from "zod";
import { client, failure, listen, newClient, newQueue, startWorker } from "./helpers.mjs";

const quiet = () => newClient({ logger: { warn() {} } });

async function* fanOut(reports, rows) {
  const own = quiet();
  const set = await own.queue(reports.name).createSet(reports.name, "last", { existOk: true });
  yield;
  for (const part of [[0, 1], [2]]) {
    const members = part.map((data) => ({ data, key: `row/${data}` }));
    yield await own.queue(rows.name).sendMany(members, { set });
  }
  yield await set.seal();
}

const crashes = [1, 2, 3, 4].flatMap((calls) => [false, true].map((membersEnd) => ({ calls, membersEnd })));

test.for(crashes)("a fan-out survives a crash after $calls calls (members end: $membersEnd)", async ({ calls, membersEnd }, t) => {
  const [reports, rows] = [await newQueue(), await newQueue()];
  const first = fanOut(reports, rows);
  for (let i = 0; i < calls; i++) await first.next();
  if (membersEnd) await rows.work(() => {}, { untilEmpty: true });
  for await (const _ of fanOut(reports, rows));
  if (!membersEnd) t.expect((await reports.details()).messageCount).toBe(0);
  startWorker(t, rows, () => {});
  t.expect((await client.set(reports.name).wait()).total).toBe(3);
  t.expect((await reports.details()).messageCount).toBe(1);
});

test("members of a sealed set are skipped only until the seal", async ({ expect }) => {
  const { name } = await newQueue();
  const queue = quiet().queue(name);
  await (await queue.createSet(name)).seal();
  const again = await queue.createSet(name, undefined, { existOk: true });
  const skipped = await queue.send(1, { set: name });
  expect([skipped.duplicate, skipped.id, (await queue.details()).messageCount]).toEqual([true, "", 0]);
  expect((await failure(skipped.result())).message).toMatch("sealed already");
  expect((await again.seal()).status).toBe("ended");
  expect((await failure(queue.send(1, { set: name }))).code).toBe("set_sealed");
});

test("existOk takes no foreign set", async ({ expect }) => {
  const [queue, other] = [await newQueue(), await newQueue()];
  const { name } = await queue.createSet(queue.name);
  expect((await failure(queue.createSet(name))).message).toMatch("with existOk");
  expect((await failure(queue.createSet(name, "last", { existOk: true }))).message).toMatch("does not apply");
  expect((await failure(other.createSet(name, undefined, { existOk: true }))).message).toMatch("does not apply");
});

test("the seal does not overtake follow-up jobs", async (t) => {
  const [queue, reports] = [await newQueue({ maxAttempts: 1 }), await newQueue()];
  const create = () => reports.createSet(reports.name, "last", { existOk: true });
  startWorker(t, queue, async (job) => {
    const set = await create();
    job.send(reports, "member", { set });
    await set.seal();
  });
  t.expect((await failure((await queue.send(1)).result())).reason).toMatch("would end without");
  t.expect((await reports.details()).messageCount).toBe(0);
  t.expect((await (await create()).seal()).status).toBe("ended");
});

// A real set expires only after a day.
test.for([0, 1])("an expired set with %i open members begins again only without any", async (open, t) => {
  const methods = [];
  const server = http.createServer((incoming, response) => {
    if (methods.push(incoming.method) === 1) response.writeHead(409).end('{"code":"set_exists","outcome":"not_applied"}');
    else response.end(JSON.stringify({ name: "s", queue: "jobs", has_message: false, sealed: false, status: "expired", open }));
  });
  const created = newClient({ url: await listen(t, server) })
    .queue("jobs")
    .createSet("s", undefined, { existOk: true });
  if (open) t.expect((await failure(created)).code).toBe("set_expired");
  else await created;
  t.expect(methods).toEqual(open ? ["POST", "GET"] : ["POST", "GET", "DELETE", "POST"]);
});

test("the handle of a deleted set leaves a newer one alone", async ({ expect }) => {
  const queue = await newQueue();
  const old = await queue.createSet(queue.name);
  await client.set(old.name).delete();
  const newer = await queue.createSet(old.name);
  for (const call of [() => old.seal(), () => old.status(), () => old.wait(), () => old.jobs().next()]) {
    expect((await failure(call())).message).toMatch("newer set");
  }
  expect(await old.delete()).toBe(false);
  expect((await newer.status()).status).toBe("open");
});

test("jobs yields the ended members", async (t) => {
  const [queue, other] = [await newQueue({ maxAttempts: 1 }), await newQueue({ keepFinished: 0 })];
  const set = await queue.createSet(queue.name);
  const members = Array.from({ length: 150 }, (_, data) => ({ data }));
  await queue.sendMany(members, { set });
  await queue.send(7);
  await (await other.send("kept", { set, keep: 600 })).cancel();
  await (await other.send("gone", { set })).cancel();
  await set.seal();
  startWorker(t, queue, (job) => (job.data ? 1 / job.data : Promise.reject(new Error("zero"))), { concurrency: 8 });
  await set.wait();
  const read = async (...queues) => {
    const jobs = [];
    for await (const job of set.jobs(...queues)) jobs.push([job.data, job]);
    return [jobs.length, Object.fromEntries(jobs)];
  };
  t.expect(await read()).toMatchObject([151, { 0: { state: "dead" }, 2: { result: 0.5 }, kept: { queue: other.name } }]);
  const typed = client.queue(queue.name, { result: z.number().transform(String) });
  t.expect(await read(typed)).toMatchObject([150, { 0: { result: undefined }, 2: { result: "0.5" } }]);
  t.expect((await failure(read(client.queue(`${queue.name}-gone`)))).code).toBe("queue_not_found");
});
