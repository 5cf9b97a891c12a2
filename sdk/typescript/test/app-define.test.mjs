import { test } from "vitest";
import { run } from "../dist/testing.js";
import { Doc, doc, newApp, working } from "./app-helpers.mjs";
import { startProcess } from "./helpers.mjs";

test("a sender needs no handler, and a running worker follows a replacement", async (t) => {
  const app = newApp();
  const price = app.define("price", { payload: Doc });
  await t.expect(price.send({})).rejects.toThrow("invalid_payload");
  const first = await price.send(doc);
  price.handle((job) => 2 * job.data.id);
  await working(t, app);
  t.expect(await first.result()).toBe(2);
  price.handle((job) => 3 * job.data.id);
  t.expect(await (await price.send(doc)).result()).toBe(3);
  t.expect((await run(price, doc)).result).toBe(3);
});

test("what needs the handler names the job type that lacks it", async ({ expect }) => {
  const app = newApp();
  const price = app.define("price");
  const mail = app.define("mail").handle(() => "sent");
  for (const use of [() => app.work(), () => app.check(), () => run(price)]) {
    await expect(use()).rejects.toThrow(`${price.name} has no handler`);
  }
  expect(() => price.handle("/handler.mjs")).toThrow("takes a function");
  expect(() => app.define("fast", { processes: 2 })).toThrow("child process");
  const job = await mail.send();
  await app.work({ only: [mail], untilEmpty: true });
  expect(await job.result()).toBe("sent");
});

test("outside tests, a second handler is refused", async (t) => {
  const code = `for (const name of ["VITEST", "NODE_ENV"]) delete process.env[name];
    new (require("fastqueue").App)("a").define("b").handle(() => 1).handle(() => 2);`;
  const program = startProcess(t, ["-e", code]);
  t.expect(await program.exit).toBe(1);
  t.expect(program.stderr).toContain("has a handler already");
});
