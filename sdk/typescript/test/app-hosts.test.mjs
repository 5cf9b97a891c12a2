// An App beside loggers, test runners and other runtimes.

import { test } from "vitest";
import { logFields } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { startProcess } from "./helpers.mjs";

test("concurrent jobs have their own log fields", async ({ expect }) => {
  const fields = logFields();
  const handler = (job) => {
    fields().leak = 1; // pino merges each line into the object
    return job.step("s", fields, { timeout: 60 });
  };
  const [a, b] = await Promise.all([run(handler, 0, { id: "a", group: "g" }), run(handler, 0, { id: "b", attempt: 2 })]);
  expect(a.result).toEqual({ job_id: "a", job_queue: "test", job_attempt: 1, job_group: "g" });
  expect(b.result).toEqual({ job_id: "b", job_queue: "test", job_attempt: 2 });
  expect(fields()).toEqual({});
  expect(() => logFields({}, 30)).toThrow("mixin: logFields()");
});

test("other test runners and Bun are recognized", async (t) => {
  const code = `const { scheduler } = require("node:timers/promises");
    for (const [one, name] of [[performance, "now"], [scheduler, "wait"], [scheduler, "yield"]]) {
      one[name] = one[name].bind(one);
      delete Object.getPrototypeOf(one)[name];
    }
    const { App, Client } = require("./dist/commonjs");
    function start(main) {
      process.argv[1] = main;
      try { console.log(new App("a").client && "ok"); } catch (error) { console.log(error.code); }
    }
    ["/a/node_modules/.bin/mocha", "/a/b.spec.js", "/test/latest.js"].forEach(start);
    process.versions.bun = "1";
    ["/a/b.test.ts", "/a/b.ts"].forEach(start);
    new Client().queue("q").work(String).catch((error) => console.log(error.message));`;
  const program = startProcess(t, ["-e", code], { env: { NODE_ENV: "test" } });
  await program.succeeds();
  t.expect(program.stdout).toMatch(/^(invalid\n){2}ok\ninvalid\nok\n.*Workers need Node.js/);
});
