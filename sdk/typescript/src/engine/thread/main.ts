// The entry of the stream's thread.

import { type MessagePort, parentPort } from "node:worker_threads";
import { Stream } from "../../net/thread/stream.js";
import type { Command, Notice } from "../protocol.js";
import { Consumer, tickMs } from "./consumer.js";
import { Pool } from "./pool.js";

const port = parentPort as MessagePort;
const consumers = new Map<number, Consumer>();
/** With their clients. A client has more than one only for very many workers. */
const streams = new Map<Stream, number>();
const pools = new Map<number, Pool>();
let exit: Int32Array | undefined;

function notify(notice: Notice): void {
  port.postMessage(notice);
  if (notice.type === "ended") consumers.delete(notice.worker);
  allowExit();
}

function allowExit(): void {
  if (!exit || consumers.size > 0) return;
  Atomics.store(exit, 0, 1);
  Atomics.notify(exit, 0);
}

function start({ worker, client, settings, plan, sharing }: Command & { type: "start" }): void {
  const stream = [...streams.keys()].find((one) => streams.get(one) === client && one.hasRoom) ?? new Stream(settings);
  streams.set(stream, client);
  const pool = sharing && (pools.get(sharing.id) ?? new Pool(sharing));
  if (pool) pools.set(pool.sharing.id, pool);
  const consumer = new Consumer(worker, plan, stream, pool, notify);
  consumers.set(worker, consumer);
  stream.join(consumer, plan.leaseMs);
}

port.on("message", (command: Command) => {
  if (command.type === "start") start(command);
  else if (command.type !== "exit") consumers.get(command.worker)?.handle(command);
  else {
    exit = command.finished;
    for (const consumer of consumers.values()) consumer.abandon();
    allowExit();
  }
});

setInterval(() => {
  for (const stream of streams.keys()) {
    if (stream.isClosed) streams.delete(stream);
    else stream.tick(tickMs);
  }
  for (const [id, pool] of pools) if (pool.isEmpty) pools.delete(id);
  for (const consumer of consumers.values()) consumer.tick();
}, tickMs);
