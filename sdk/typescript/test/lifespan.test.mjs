import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { test } from "vitest";
import { App } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { newApp, nothing } from "./app-helpers.mjs";
import { failure, newFolder, root, until } from "./helpers.mjs";

function appWith(lifespan) {
  const { name, client } = newApp();
  return new App(name, { client, lifespan });
}

test("a lifespan surrounds the jobs of a stopped worker, and concurrent tests share it", async ({ expect }) => {
  const [events, stop] = [[], new AbortController()];
  const note = async (event) => events.push(await nextTurn(event));
  const app = appWith(() => note("open").then(() => () => note("close")));
  const job = app.job("job", () => stop.abort() ?? note("job"));
  await job.send();
  await app.work({ signal: stop.signal, handleSignals: false });
  expect(events.splice(0)).toEqual(["open", "job", "close"]);
  await Promise.all([run(job), run(job)]);
  expect(events).toEqual(["open", "job", "job", "close"]);
});

test.for([
  [() => Promise.reject(new Error("no database")), /failed to open.*no database/, "ready"],
  [async function* () {}, /must return nothing, or a function/, "ready"],
  [() => () => Promise.reject("busy"), /failed to close.*busy/, "done"],
])("a broken lifespan loses no job: %#", async ([lifespan, text, state], { expect }) => {
  const app = appWith(lifespan);
  const sent = await app.job("job", nothing).send();
  await expect(app.work({ untilEmpty: true })).rejects.toThrow(text);
  expect(await sent.status()).toMatchObject({ state, errors: [] });
});

test("a stop does not wait for a lifespan that opens, which still closes", async ({ expect }) => {
  let [open, isClosed] = [];
  const app = appWith(() => new Promise((resolve) => (open = resolve)));
  const sent = await app.job("job", nothing).send();
  const stop = new AbortController();
  await Promise.all([app.work({ signal: stop.signal }), until(() => open).then(() => stop.abort())]);
  open(() => (isClosed = true));
  await until(() => isClosed);
  expect((await sent.status()).state).toBe("ready");
  expect(() => appWith(1)).toThrow("a function or a module");
});

test.for([false, true])("a child process has the lifespan and the log fields, or fails: %s", async (fails, t) => {
  const folder = newFolder(t);
  const [lifespan, handler, closed] = ["lifespan.mjs", "handler.mjs", "closed"].map((name) => join(folder, name));
  const opens = `import { appendFile } from "node:fs/promises";
    export let pid;
    export default () => {
      pid = process.pid;
      if (${fails} && pid !== ${process.pid}) throw new Error("no database");
      return () => appendFile("${closed}", pid + " ");
    };`;
  const handles = `import { pid } from "./lifespan.mjs";
    import { logFields } from "${root}dist/commonjs/log-fields.js";
    const fields = logFields();
    export default () => [pid, fields().job_id];`;
  writeFileSync(lifespan, opens);
  writeFileSync(handler, handles);
  const app = appWith(lifespan);
  const sent = await app.job("job", handler).send();
  const ended = app.work({ untilEmpty: true });
  if (fails) return t.expect((await failure(ended)).message).toMatch(/lifespan has failed.*no database/);
  await ended;
  const [pid, id] = await sent.result();
  t.expect([readFileSync(closed, "utf8"), id]).toEqual([`${pid} ${process.pid} `, sent.id]);
});
