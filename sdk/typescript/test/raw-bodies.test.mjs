// Jobs whose bodies cross the stream without JSON escaping.

import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { connect, createServer } from "node:net";
import { test } from "vitest";
import { WebSocketServer } from "ws";
import { readFrame } from "../dist/net/thread/frame.js";
import { listen, newClient, newQueue, node, startWorker, until } from "./helpers.mjs";

const starts = ["\ufeff", "\0", "größe 😀 \u2028", '{"a":"\\ud800"}\n', '"BodyRange":[0,1]'];
const bodies = [...starts, ...starts.map((start) => start + "x".repeat(300)), "x".repeat(255), "x".repeat(256), "€".repeat(349_525)];

const job = (BodyRange) => ({ MessageId: "m", ReceiptHandle: "r", BodyRange });

function binary(...Messages) {
  const text = Buffer.from(JSON.stringify({ Time: 1, Subscription: 2, Messages }));
  const length = Buffer.alloc(4);
  length.writeUInt32BE(text.length);
  return Buffer.concat([length, text, Buffer.from("abcd")]);
}

test.for([true, false])("bodies arrive unchanged if it is %s that the node has the feature", async (hasFeature, t) => {
  let fromNode = "";
  const proxy = createServer((socket) => {
    const upstream = connect(new URL(node.url).port, "127.0.0.1");
    for (const side of [socket, upstream]) side.on("error", () => {}).on("close", () => [socket.destroy(), upstream.destroy()]);
    socket.on("data", (chunk) => upstream.write(hasFeature ? chunk : chunk.toString("latin1").replace("raw-bodies", "unknown"), "latin1"));
    upstream.on("data", (chunk) => (fromNode += chunk)).pipe(socket);
  });
  const queue = await newQueue({}, { text: true });
  for (const body of bodies) await queue.send(body);
  const received = [];
  const remote = newClient({ url: await listen(t, proxy) }).queue(queue.name, { text: true });
  const { stop } = startWorker(t, remote, ({ data }) => void received.push(data), { concurrency: 8 });
  await until(() => received.length === bodies.length);
  await stop();
  t.expect(received.sort()).toEqual(bodies.toSorted());
  t.expect(fromNode.includes('","BodyRange":[0,')).toBe(hasFeature);
});

test("ranges name the bodies, wherever their fields are", ({ expect }) => {
  const bodiesOf = (...jobs) => readFrame(binary(...jobs), true)[1].bodies;
  expect(bodiesOf(job([0, 1]), job(), job([2, 4]))).toEqual(["a", undefined, "cd"]);
  expect(bodiesOf({ MessageId: "m", ReceiptHandle: "r", Attributes: {}, BodyRange: [1, 2] })).toEqual(["b"]);
  expect(bodiesOf({ ...job(), Attributes: { BodyRange: "x" } }, job([0, 1]))).toEqual([undefined, "a"]);
});

test("malformed frames are rejected", ({ expect }) => {
  const ranges = [[[0, 5]], [[-1, 1]], [[1, 1]], [[1]], [[0, 1.5]], Array(2).fill([0, 2])];
  const cut = ["", "\0\0", "\0\0\0\x03{}", "\0\0\0\x01{"].map((text) => Buffer.from(text));
  for (const frame of [...cut, ...ranges.map((list) => binary(...list.map(job)))]) expect(() => readFrame(frame, true)).toThrow();
});

test.for([
  ["text", "{"],
  ["binary", binary(job([0, 5]))],
])("a malformed %s frame ends the connection", async ([, frame], t) => {
  const server = createHttpServer();
  const connected = once(new WebSocketServer({ server }), "connection");
  const stop = new AbortController();
  const logs = [];
  const queue = newClient({ url: await listen(t, server) }).queue("jobs");
  const options = { signal: stop.signal, drainTime: 0, logger: { warn: (text) => logs.push(text) } };
  const ended = queue.work(() => {}, options).catch((error) => logs.push(error.message));
  const [socket] = await connected;
  socket.send('{"Time":1}');
  await once(socket, "message");
  socket.send(frame);
  await once(socket, "close");
  await until(() => logs.length > 0);
  stop.abort();
  await ended;
  t.expect(logs[0]).toMatch(/does not (respond like FastQueue|come from a node)/);
});
