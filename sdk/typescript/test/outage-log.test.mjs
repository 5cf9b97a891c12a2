// What a worker logs while it has no connection.

import { createServer } from "node:http";
import { test } from "vitest";
import { WebSocketServer } from "ws";
import { listen, startProcess, until } from "./helpers.mjs";

test.for([
  ["the console gets each error once for each outage", "undefined", 2],
  ["another logger gets every failed attempt", "{ warn: console.warn }", 3],
])("%s", async ([, logger, lines], t) => {
  const statuses = [503, 503, 101, 503];
  const verifyClient = (_, respond) => {
    const status = statuses.shift() ?? 502;
    respond(status === 101, status);
  };
  const server = createServer();
  new WebSocketServer({ server, verifyClient }).on("connection", (socket) => {
    socket.on("message", () => socket.close()).send(JSON.stringify({ Time: 1 }));
  });
  const code = `import { Client } from "fastqueue";
    await new Client().queue("jobs").work(() => {}, { logger: ${logger} });`;
  const env = { FASTQUEUE_URL: await listen(t, server) };
  const worker = startProcess(t, ["--input-type=module", "-e", code], { env });
  await until(() => worker.stderr.includes("try again: 502") || worker.hasEnded);
  t.expect(worker.stderr.match(/try again: 503/g), worker.stderr).toHaveLength(lines);
});
