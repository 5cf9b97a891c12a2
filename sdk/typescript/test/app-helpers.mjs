import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";
import { devNull } from "node:os";
import { z } from "zod";
import { App } from "../dist/index.js";
import { listen, newClient, newFolder, until } from "./helpers.mjs";

export const Doc = z.object({ id: z.number(), customer: z.string() });
export const doc = { id: 1, customer: "acme" };
export const nothing = () => {};
export const cron = "0 2 1 1 *";

/** Returns an App with its log. Another App with the same name is another version or process. */
export function newApp(name = randomUUID(), clientOptions = {}) {
  const logger = { warn: (text) => (app.log += `${text}\n`) };
  const app = new App(name, { client: newClient({ logger, ...clientOptions }) });
  return Object.assign(app, { log: "" });
}

/** Runs a worker until the end of the test, or until the returned function is called. */
export async function working(t, app, options, awaitedLog = "working on") {
  const controller = new AbortController();
  const ended = app.work({ signal: controller.signal, ...options });
  const stop = () => {
    controller.abort();
    return ended;
  };
  t.onTestFinished(stop);
  await Promise.race([ended, until(() => app.log.includes(awaitedLog))]);
  return stop;
}

/** Starts a node, because the key of the shared one cannot create keys. The result makes client options. */
export async function nodeWithKeys(t) {
  const [{ host, origin: url }, cluster] = await Promise.all([freeUrl(t), freeUrl(t)]);
  const password = randomUUID();
  const flags = [`--data-dir=${newFolder(t)}`, `--http-addr=${host}`, `--cluster-addr=${cluster.host}`];
  const child = spawn("fastqueue", ["serve", ...flags, "--disk-reserve=16MiB", "--segment-bytes=4MiB", "--heartbeat=100ms"], {
    env: { PATH: process.env.PATH, FASTQUEUE_CONFIG: devNull, FASTQUEUE_ADMIN_PASSWORD: password },
    stdio: "ignore",
  });
  t.onTestFinished(() => child.kill("SIGKILL") && once(child, "close"));
  const post = async (path, body, headers) =>
    (await fetch(`${url}/v1/auth/${path}`, { method: "POST", headers, body: JSON.stringify(body) })).json();
  const token = await until(async () => (await post("login", { username: "admin", password }).catch(nothing))?.access_token);
  return async (...can) => {
    const { key } = await post("api-keys", { name: randomUUID(), can, sqs: false }, { Authorization: `Bearer ${token}` });
    return { url, apiKey: key };
  };
}

export async function freeUrl(t) {
  const server = createServer();
  const url = new URL(await listen(t, server));
  await new Promise((resolve) => server.close(resolve));
  return url;
}

export function shop(name, clientOptions) {
  const app = newApp(name, clientOptions);
  const report = app.job("report", () => 1);
  const paid = app.topic("paid");
  const mail = app.job("mail", { on: [paid], onDead: report, cron }, nothing);
  const order = app.job("order", { key: String, ifExists: "once" }, nothing);
  return { app, name: app.name, report, paid, mail, order };
}

/** Like newApp, with options for the App. `drain` runs its jobs until none is ready. */
export function appWith(options = {}, name = randomUUID(), clientOptions = {}) {
  const logger = { warn: (text) => (app.log += `${text}\n`) };
  const app = new App(name, { client: newClient({ logger, ...clientOptions }), ...options });
  return Object.assign(app, { log: "", drain: (only) => app.work({ untilEmpty: true, only }) });
}

export const fail = (error) => () => Promise.reject(error);
