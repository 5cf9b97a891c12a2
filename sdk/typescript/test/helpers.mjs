import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { inject, vi } from "vitest";
import { Client } from "../dist/index.js";

export const root = fileURLToPath(new URL("..", import.meta.url));
export const node = inject("node");

/** The timeouts suit a busy machine. */
export const newClient = (options) => new Client({ ...node, timeout: 60, retryTimeout: 60, ...options });
export const client = newClient();

export const newQueue = (settings, options) => client.queue(randomUUID(), options).create({ keepFinished: 600, ...settings });

export const until = (isTrue) => vi.waitUntil(isTrue, { timeout: 60_000, interval: 20 });

/** Returns the error of a promise that must fail. */
export async function failure(promise) {
  const [{ status, reason }] = await Promise.allSettled([promise]);
  if (status !== "rejected") throw new Error("the call has succeeded");
  return reason;
}

/** Runs a worker until stop or the end of the test. */
export function startWorker(t, queue, handler, options) {
  const controller = new AbortController();
  const logs = [];
  const ended = queue.work(handler, { signal: controller.signal, logger: { warn: (text) => logs.push(text) }, ...options });
  const stop = () => {
    controller.abort();
    return ended;
  };
  t.onTestFinished(stop);
  return { logs, stop };
}

/** Runs Node.js until the end of the test. In the default folder, "fastqueue" is this package. */
export function startProcess(t, args, { cwd = root, env, detached } = {}) {
  const child = spawn(process.execPath, args, {
    cwd,
    detached,
    env: { PATH: process.env.PATH, TMPDIR: tmpdir(), FASTQUEUE_URL: node.url, FASTQUEUE_API_KEY: node.apiKey, ...env },
  });
  const program = { child, stdout: "", stderr: "", hasEnded: false };
  child.stdout.on("data", (chunk) => (program.stdout += chunk));
  child.stderr.on("data", (chunk) => (program.stderr += chunk));
  program.exit = once(child, "close").then(([code, signal]) => {
    program.hasEnded = true;
    return code ?? signal;
  });
  program.prints = async (text) => {
    await until(() => program.stdout.includes(text) || program.hasEnded);
    t.expect(program.stdout, program.stderr).toContain(text);
  };
  program.succeeds = async () => t.expect(await program.exit, program.stdout + program.stderr).toBe(0);
  t.onTestFinished(() => void child.kill("SIGKILL"));
  return program;
}

export function newFolder(t) {
  const folder = mkdtempSync(join(tmpdir(), "fastqueue-test-"));
  t.onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Serves on a free port until the end of the test, and returns the URL. */
export async function listen(t, server, scheme = "http") {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.onTestFinished(() => void server.close());
  return `${scheme}://127.0.0.1:${server.address().port}`;
}

/** Returns a handler that forwards connections to the node. If isLost is true for a chunk of the node, the connection breaks instead. */
export function forward(isLost = () => false) {
  return (socket) => {
    const upstream = connect(new URL(node.url).port, "127.0.0.1");
    const close = () => {
      socket.destroy();
      upstream.destroy();
    };
    for (const side of [socket, upstream]) side.on("error", close).on("close", close);
    socket.pipe(upstream);
    upstream.on("data", (chunk) => (isLost(String(chunk)) ? close() : socket.write(chunk)));
  };
}

/** Calls the HTTP API, as another program would. */
export async function request(method, path, body) {
  const response = await fetch(`${node.url}/v1${path}`, { method, headers: { "X-API-Key": node.apiKey }, body: JSON.stringify(body) });
  return response.json();
}
