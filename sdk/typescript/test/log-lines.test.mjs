import { test } from "vitest";
import { client, newQueue, startWorker, until } from "./helpers.mjs";

test("a payload cannot write escape sequences or records into the log", async (t) => {
  const queue = await newQueue();
  await client.queue(queue.name, { text: true }).send("\x1b[2J\u202e\nFORGED");
  const { logs } = startWorker(t, queue, () => {});
  const line = await until(() => logs.find((text) => text.includes("invalid_payload")));
  t.expect(line).toContain("\\u001b[2J\\u202e\n  FORGED");
  t.expect(line).not.toMatch(/\n\S/);
});

test("an error shows that a number is a string", async ({ expect }) => {
  await expect(client.queue("q").send(1, { delay: "1200" })).rejects.toThrow("but is '1200'.");
});
