// The second thread of a child process. It goes on while the handler blocks the event loop.

import { Socket } from "node:net";
import { type MessagePort, parentPort } from "node:worker_threads";
import { Progress } from "../../engine/progress.js";
import { lifelineFd, type Setup } from "../child-protocol.js";
import { isSuspended, killTree } from "../process-tree.js";

const tickMs = 200;

const port = parentPort as MessagePort;
const die = () => killTree(process.pid);
const lifeline = new Socket({ fd: lifelineFd }).on("error", die).on("end", die).resume();
let job: { number: number; progress: Progress } | undefined;
let workerRan = performance.now();

port.once("message", ({ leaseMs }: Setup) => {
  port.on("message", ({ number, memory }: { number: number; memory: SharedArrayBuffer }) => {
    job = { number, progress: new Progress(memory) };
  });
  setInterval(() => {
    const text = lifeline.writableLength === 0 ? job?.progress.take() : undefined;
    if (text !== undefined) lifeline.write(`${JSON.stringify([job?.number, text])}\n`);
    // A suspended worker renews nothing, and its lease may have been half over.
    if (!isSuspended(process.ppid)) workerRan = performance.now();
    else if (performance.now() - workerRan > leaseMs / 2 - 2 * tickMs) die();
  }, tickMs);
  port.postMessage("watching");
});
