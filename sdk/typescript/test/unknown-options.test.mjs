// An unknown option fails before the first request, wherever it is given.

import { randomUUID } from "node:crypto";
import { test } from "vitest";
import { App, InvalidError, NotFoundError, Worker } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { nothing } from "./app-helpers.mjs";
import { client, failure } from "./helpers.mjs";

test.for([{ edition: 2 }, { workflow: true }])("%j is an error before any effect", async (options, { expect }) => {
  const queue = client.queue(randomUUID());
  for (const use of [
    () => new App("a", options),
    () => new App("a").job("b", options, nothing),
    () => new App("a").define("b", options),
    () => new App("a").batch("b", { size: 2, ...options }, nothing),
    () => new Worker(options),
    () => queue.work(nothing, options),
    () => queue.create(options),
    () => queue.update(options),
    () => run(nothing, 1, options),
  ]) {
    const error = await failure(Promise.resolve().then(use));
    expect(error, String(use)).toBeInstanceOf(InvalidError);
    expect(error.message).toMatch(new RegExp(`no option "?${Object.keys(options)[0]}`));
  }
  await expect(queue.details()).rejects.toThrow(NotFoundError);
});
