import http from "node:http";
import { test } from "vitest";
import { failure, listen, newClient } from "./helpers.mjs";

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

test("the error of a mock needs a code and an outcome", async (t) => {
  const call = await mocked(t);
  t.expect((await failure(call(429, { code: "queue_full", outcome: "not_applied" }))).name).toBe("QueueFullError");
  t.expect((await failure(call(429, { code: "queue_full", detail: "Full." }))).name).toBe("UnavailableError");
});

test("the error of a gateway is not that of a node", async (t) => {
  const call = await mocked(t);
  await call(200, { name: "jobs" }, { "X-Request-Id": "1" });
  t.expect((await failure(call(403, { code: "forbidden", detail: "No." }))).name).toBe("UnavailableError");
});
