import { randomUUID } from "node:crypto";
import { App } from "../dist/index.js";
import { newClient } from "./helpers.mjs";

/** Like newApp, with options for the App. `drain` runs its jobs until none is ready. */
export function appWith(options, name = randomUUID(), clientOptions = {}) {
  const logger = { warn: (text) => (app.log += `${text}\n`) };
  const app = new App(name, { client: newClient({ logger, ...clientOptions }), ...options });
  return Object.assign(app, { log: "", drain: (only) => app.work({ untilEmpty: true, only }) });
}

export const fail = (error) => () => Promise.reject(error);
