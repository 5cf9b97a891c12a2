import { AsyncResource } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { Attempt } from "../dist/engine/attempt.js";
import { App } from "../dist/index.js";
import { client, newClient } from "./helpers.mjs";

/** Like newApp, with options for the App. `drain` runs its jobs until none is ready. */
export function appWith(options, name = randomUUID(), clientOptions = {}) {
  const logger = { warn: (text) => (app.log += `${text}\n`) };
  const app = new App(name, { client: newClient({ logger, ...clientOptions }), ...options });
  return Object.assign(app, { log: "", drain: (only) => app.work({ untilEmpty: true, only }) });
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
