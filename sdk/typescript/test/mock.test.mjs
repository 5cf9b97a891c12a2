import { readFileSync } from "node:fs";
import http from "node:http";
import { test } from "vitest";
import { failure, listen, newClient, root } from "./helpers.mjs";

/** Returns a function that makes a call to a mock with a response, always with the same client. */
async function mocked(t) {
  let respond;
  const server = http.createServer((_, response) => respond(response));
  const queue = newClient({ url: await listen(t, server), retryTimeout: 0 }).queue("jobs");
  return (status, body, headers) => {
    respond = (response) => response.writeHead(status, headers).end(JSON.stringify(body));
    return queue.details();
  };
}

test("a mock needs only the code", async (t) => {
  const call = await mocked(t);
  const rows = [...readFileSync(`${root}../../docs/errors.md`, "utf8").matchAll(/^\| (\d{3}) \| `(\w+)`/gm)];
  t.expect(rows.length).toBeGreaterThan(50);
  for (const [, status, code] of rows) {
    t.expect((await failure(call(Number(status), { code }))).code).toBe(code);
    t.expect((await failure(call(Number(status), { code, message: "Log in." }))).code).not.toBe(code);
  }
});

test("the gateway of a real node is no mock", async (t) => {
  const call = await mocked(t);
  await call(200, { name: "jobs" }, { "X-Request-Id": "1" });
  t.expect((await failure(call(403, { code: "forbidden", detail: "No." }))).name).toBe("UnavailableError");
  t.expect((await failure(call(429, { code: "queue_full", detail: "Full." }))).name).toBe("QueueFullError");
});
