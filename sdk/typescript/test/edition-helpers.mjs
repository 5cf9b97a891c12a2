import { AsyncResource } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { createServer } from "node:http";
import { Attempt } from "../dist/engine/attempt.js";
import { App } from "../dist/index.js";
import { client, listen, newClient, node } from "./helpers.mjs";

/** Like newApp, with options for the App. `drain` runs its jobs until none is ready. */
export function appWith(options, name = randomUUID(), clientOptions = {}) {
  const logger = { warn: (text) => (app.log += `${text}\n`) };
  const app = new App(name, { client: newClient({ logger, ...clientOptions }), ...options });
  return Object.assign(app, { log: "", drain: (only) => app.work({ untilEmpty: true, only }) });
}

/** Forwards HTTP requests to the node, but reports level 5. `writes` has the bodies of the other requests. */
export async function olderCluster(t) {
  const writes = [];
  const server = createServer(async (request, response) => {
    const body = Buffer.concat(await request.toArray()).toString() || undefined;
    if (body) writes.push(body);
    const answer = await fetch(node.url + request.url, { method: request.method, headers: { "X-API-Key": node.apiKey }, body });
    const fields = await answer.json();
    if ("level" in fields) fields.level = 5;
    response.writeHead(answer.status, { "Content-Type": "application/json" }).end(JSON.stringify(fields));
  });
  return { url: await listen(t, server), writes };
}

export const fail = (error) => () => Promise.reject(error);

/** Like deliver, for a worker and a queue with this edition. */
export async function deliverTo(edition, handler, { attributes, ...fields } = {}) {
  const [writes, logs] = [[], []];
  const task = { ...client.queue("q").parts, edition, handler, context: new AsyncResource("test") };
  const SystemAttributes = { ApproximateReceiveCount: "1", ...attributes };
  const frame = { MaxAttempts: 9, Workflow: true, Rollbacks: true, Edition: edition };
  const ending = await new Attempt(task, structuredClone({ MessageId: "m", Body: "0", SystemAttributes, ...frame, ...fields }), (call) => {
    if (call.type === "save") writes.push(call.fields);
    if (call.type === "log") logs.push(call.text);
  }).run();
  return { ...ending?.fields, writes, log: logs.join("\n") };
}
