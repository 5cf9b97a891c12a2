// Workers with a node that follows a script.

import { AsyncResource } from "node:async_hooks";
import { once } from "node:events";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { WebSocketServer } from "ws";
import { Dispatcher, Runner } from "../dist/engine/dispatcher.js";
import { State } from "../dist/engine/protocol.js";
import { listen, newClient, startWorker, until } from "./helpers.mjs";

/** Starts a worker, and returns the node's side of its connection. */
async function connect(t, handler, { visibilityTimeout = 600, stallMs = 0 } = {}) {
  const server = createServer();
  const connected = once(new WebSocketServer({ server }), "connection");
  startWorker(t, newClient({ url: await listen(t, server) }).queue("jobs"), handler, { visibilityTimeout, drainTime: 0 });
  const [socket] = await connected;
  const frames = [];
  let latest;
  const say = (fields) => socket.send(JSON.stringify({ Time: node.time, ...fields }));
  const node = {
    time: 1_000_000,
    deleteError: undefined,
    onRenewal: () => {},
    hears: (action) => until(() => frames.find((frame) => frame[action]?.length)?.[action].shift()),
    answer: (operation, error) => say({ Results: [{ Number: operation.Number, Error: error }] }),
    push: (subscription, id, Level) =>
      say({ Subscription: subscription.Number, Level, Messages: [{ MessageId: id, ReceiptHandle: id, Body: "1", SystemAttributes: {} }] }),
  };
  socket.on("message", (data) => {
    const frame = JSON.parse(data);
    frames.push(frame);
    latest = frame.Subscribe?.[0] ?? latest;
    for (const operation of frame.ReturnMessage ?? []) {
      node.answer(operation);
      if (operation.ReceiptHandle !== "old") node.push(latest, operation.ReceiptHandle); // a busy machine has not begun it in time
    }
    for (const operation of [frame.Unsubscribe, frame.Heartbeat].flat()) if (operation) node.answer(operation);
    for (const operation of frame.RenewLease ?? []) node.onRenewal(operation);
    for (const operation of frame.DeleteMessage ?? []) node.answer(operation, node.deleteError);
  });
  await sleep(stallMs);
  say({});
  return node;
}

test("an old job returns, and a clock that went back does not stop the worker", async (t) => {
  const runs = [];
  const node = await connect(t, (job) => void runs.push(job.id));
  const subscription = await node.hears("Subscribe");
  node.time = 1;
  node.push(subscription, "old");
  await node.hears("ReturnMessage");
  node.push(await node.hears("Subscribe"), "new");
  await node.hears("DeleteMessage");
  t.expect(runs).toEqual(["new"]);
});

test("a finished job keeps its lease while the disks have no room for its follow-up jobs", async (t) => {
  const node = await connect(t, (job) => job.send("mails", 1));
  node.deleteError = { status: 507, code: "disk_low", detail: "The disks are almost full.", outcome: "not_applied" };
  node.push(await node.hears("Subscribe"), "paid");
  t.expect((await node.hears("RenewLease")).Progress).toMatch("waits for room for its follow-up jobs in mails");
});

test("a late first frame does not hide the age of a job", async (t) => {
  const node = await connect(t, () => {}, { visibilityTimeout: 2, stallMs: 1100 });
  const subscription = await node.hears("Subscribe");
  node.time += 1100;
  await sleep(1100);
  node.push(subscription, "old");
  t.expect(await node.hears("ReturnMessage")).toMatchObject({ ReceiptHandle: "old" });
});

test("a last attempt does not begin after a late confirmation", async (t) => {
  const commands = [];
  const dispatcher = new Dispatcher((command) => commands.push(command));
  const task = { queue: "jobs", context: new AsyncResource("test") };
  const runner = new Runner(1, task, { concurrency: 2, leaseMs: 600_000, timeLimitMs: Infinity });
  const states = new Int32Array(2);
  const frame = JSON.stringify({ Messages: Array(2).fill({ Confirm: true, SystemAttributes: {} }) });
  dispatcher.add(runner);
  dispatcher.offer(runner, { frame, firstId: 1, states, leased: Date.now() });
  await until(() => commands.length === 2);
  states.fill(State.confirmed);
  dispatcher.confirmed(1, Date.now() - 400_000);
  dispatcher.confirmed(2, Date.now());
  await until(() => states[1] === State.begun);
  t.expect(states[0]).toBe(State.confirmed);
});

test("progress is sent again after a failed renewal", async (t) => {
  const node = await connect(t, (job) => {
    job.progress("half");
    return once(job.signal, "abort");
  });
  node.push(await node.hears("Subscribe"), "job");
  node.answer(await node.hears("RenewLease"), { status: 409, code: "session_expired", outcome: "unknown", detail: "Too late." });
  const again = await node.hears("RenewLease");
  node.answer(again);
  t.expect(again.Progress).toBe("half");
});

test("a restart does not wait for a timer that goes on reporting progress", async (t) => {
  let report;
  const node = await connect(t, (job) => {
    if (report) return;
    report = () => job.progress("busy");
    report();
    return job.restart(2);
  });
  node.onRenewal = (operation) => {
    report?.();
    node.answer(operation);
  };
  node.push(await node.hears("Subscribe"), "job", 7);
  const { Restart } = await until(() => node.hears("ReturnMessage").then((operation) => operation.Restart && operation));
  t.expect(Restart.MessageBody).toBe("2");
});

test("output is sent again after a failed renewal, and the delete carries the rest", async (t) => {
  const go = new AbortController();
  const node = await connect(t, async (job) => {
    job.output("€\ud800");
    await once(go.signal, "abort");
    job.output("last");
  });
  node.push(await node.hears("Subscribe"), "job", 7);
  node.answer(await node.hears("RenewLease"), { status: 409, code: "session_expired", outcome: "unknown", detail: "Too late." });
  const again = await node.hears("RenewLease");
  t.expect(again.Output).toEqual({ Offset: 0, Text: "€\ufffd" });
  node.answer(again);
  go.abort();
  const { Offset, Text } = (await node.hears("DeleteMessage")).Output;
  t.expect(Buffer.from("€\ufffdlast").subarray(Offset).toString()).toBe(Text);
});

test("a cluster at level 6 gets no output", async (t) => {
  const node = await connect(t, (job) => job.output("text"));
  node.push(await node.hears("Subscribe"), "job");
  t.expect(await node.hears("DeleteMessage")).not.toHaveProperty("Output");
});
