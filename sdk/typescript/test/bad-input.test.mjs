import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import http from "node:http";
import net from "node:net";
import { join } from "node:path";
import tls from "node:tls";
import { inspect } from "node:util";
import { test } from "vitest";
import { z } from "zod";
import { AuthError, InvalidError, NotFoundError, UnavailableError, UpgradeError } from "../dist/index.js";
import { startNode } from "../dist/testing.js";
import { client, failure, forward, listen, newClient, newFolder, newQueue, node, startWorker } from "./helpers.mjs";

const work = (queue) => queue.work(() => {}, { logger: { warn() {} } });

/** Checks that a producer and a worker end with an error that says what to do. */
async function bothFail({ expect }, queue, kind, advice) {
  for (const error of await Promise.all([failure(queue.send(1)), failure(work(queue))])) {
    expect(error).toBeInstanceOf(kind);
    expect(error.message).toMatch(advice);
    expect(error.outcome).toBe("not_applied");
  }
}

/** A retry would exceed the timeout of the test. */
const withoutRetry = (options, name = "jobs") => newClient({ retryTimeout: 3600, ...options }).queue(name);

function mock(t, status, body) {
  const server = http.createServer((_, response) => response.writeHead(status).end(typeof body === "string" ? body : JSON.stringify(body)));
  return listen(t, server);
}

test("the producer rejects a payload that JSON or the schema cannot take", async ({ expect }) => {
  const queue = await newQueue();
  const circular = {};
  circular.self = circular;
  for (const data of [NaN, circular, undefined, () => {}]) {
    expect(await failure(queue.send(data))).toMatchObject({ name: "InvalidError", code: "invalid_payload" });
  }
  const checked = client.queue(queue.name, { payload: z.object({ when: z.date() }) });
  expect((await failure(checked.send({ when: "soon" }))).message).toMatch(/^invalid_payload: .*when: /);
  const text = client.queue(queue.name, { text: true });
  expect((await failure(text.send({}))).message).toMatch("must be a string");
  expect((await failure(text.sendMany([{ data: "fine" }, { data: "\ud800" }]))).message).toMatch("surrogate");
  expect((await failure(text.send("x".repeat(2 ** 20 + 1)))).code).toBe("message_too_long");
  expect((await queue.details()).messageCount).toBe(0);
});

test("plain text and a payload that fails its schema are dead at once, and stay", async (t) => {
  const queue = await newQueue({}, { payload: z.object({ count: z.number().refine(async (n) => n > 0, "too small") }) });
  const other = client.queue(queue.name, { text: true });
  const [plain, wrong, right] = await other.sendMany([{ data: "hello" }, { data: '{"count":0}' }, { data: '{"count":1}' }]);
  const seen = [];
  const { logs } = startWorker(t, queue, (job) => void seen.push(job.data));
  t.expect((await failure(plain.result())).reason).toMatch(/^invalid_payload: .*not JSON.*text: true/);
  t.expect((await failure(wrong.result())).reason).toMatch(/^invalid_payload: .*count: too small/);
  await right.result();
  t.expect(seen).toEqual([{ count: 1 }]);
  t.expect(await plain.status()).toMatchObject({ state: "dead", attempts: 1 });
  t.expect(logs.join()).toMatch("invalid_payload");
});

test("bad arguments name the mistake", async ({ expect }) => {
  const queue = await newQueue();
  const calls = {
    delaySeconds: () => queue.send(1, { delaySeconds: 5 }),
    delay: () => queue.send(1, { delay: Number.NaN }),
    Date: () => queue.send(1, { at: "tomorrow" }),
    surrogate: () => queue.send(1, { attributes: { a: "\udc00" } }),
    "field data": () => queue.sendMany([1]),
    maxAtempts: () => queue.create({ maxAtempts: 1 }),
    concurrency: () => queue.work(() => {}, { concurrency: 0 }),
    function: () => queue.work({}),
    "Standard Schema": async () => client.queue("a", { payload: {} }),
    "http://127.0.0.1:9080": async () => newClient({ url: "localhost:9080" }),
    "no credentials": async () => newClient({ url: "http://ada:secret@127.0.0.1" }),
    "API key": async () => newClient({ apiKey: "secret\nkey" }),
    caFile: async () => newClient({ caFile: "missing.pem" }),
  };
  for (const [word, call] of Object.entries(calls)) {
    const error = await failure(call());
    expect(error).toBeInstanceOf(InvalidError);
    expect(error.message).toContain(word);
    expect(error.message).not.toContain("secret");
  }
});

test("a missing queue", (t) => bothFail(t, withoutRetry({}, "missing"), NotFoundError, /^404 queue_not_found: .*create/));

test("a wrong or missing key", async (t) => {
  const queue = withoutRetry({ apiKey: "fqk_wrong" });
  await bothFail(t, queue, AuthError, /^401 .*FASTQUEUE_API_KEY/);
  await bothFail(t, withoutRetry({ apiKey: undefined }), AuthError, /^401 .*FASTQUEUE_API_KEY/);
  t.expect(inspect([queue, await failure(queue.send(1))], { depth: 9 })).not.toContain("fqk_wrong");
});

test("a key file is read again", async (t) => {
  const apiKeyFile = join(newFolder(t), "key");
  writeFileSync(apiKeyFile, "fqk_old\n");
  const queue = newClient({ apiKey: undefined, apiKeyFile }).queue((await newQueue()).name);
  t.expect(await failure(queue.send(1))).toBeInstanceOf(AuthError);
  writeFileSync(apiKeyFile, `${node.apiKey}\n`);
  startWorker(t, queue, () => "accepted");
  t.expect(await (await queue.send(1)).result()).toBe("accepted");
});

test("an address that is not FastQueue", async (t) => {
  const other = net.createServer((socket) => socket.on("error", () => {}).on("data", () => socket.end("-ERR unknown command\r\n")));
  const urls = [
    await mock(t, 404, "<html>"),
    await mock(t, 403, { code: "denied", detail: "No." }),
    await mock(t, 302, ""),
    await listen(t, other),
  ];
  for (const url of [...urls, node.url.replace("http:", "https:")]) await bothFail(t, withoutRetry({ url }), InvalidError, /FASTQUEUE_URL/);
});

test("no node at all", async (t) => {
  // No server can take the port of an open connection.
  const holder = net.connect({ port: new URL(await listen(t, net.createServer())).port, host: "127.0.0.1", localAddress: "127.0.0.1" });
  t.onTestFinished(() => void holder.destroy());
  await once(holder, "connect");
  const url = `http://127.0.0.1:${holder.localPort}`;
  await bothFail(t, newClient({ url, retryTimeout: 0.3 }).queue("jobs"), UnavailableError, /No response from http.*Check that a node runs/);
});

test("a node that never responds", async (t) => {
  const url = await listen(
    t,
    net.createServer((socket) => socket.on("error", () => {}).resume()),
  );
  const queue = newClient({ url, timeout: 0.2, retryTimeout: 0.2 }).queue("jobs");
  for (const error of await Promise.all([failure(queue.send(1)), failure(work(queue))])) t.expect(error).toBeInstanceOf(UnavailableError);
});

test("a cluster whose level is too low, and a proxy without WebSockets", async (t) => {
  const url = await mock(t, 409, { code: "upgrade_unfinished", detail: "The upgrade is unfinished.", outcome: "not_applied" });
  await bothFail(t, withoutRetry({ url }), UpgradeError, /Upgrade all nodes/);
  t.expect((await failure(work(withoutRetry({ url: await mock(t, 426, "") })))).message).toMatch("WebSocket");
});

test("TLS needs the right certificates", async (t) => {
  const folder = newFolder(t);
  const [right, wrong] = ["right", "wrong"].map((name) => {
    const options = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -addext subjectAltName=IP:127.0.0.1`;
    execFileSync("openssl", `${options} -keyout key -out cert`.split(" "), { cwd: folder, stdio: "pipe" });
    const file = join(folder, `${name}.pem`);
    writeFileSync(file, readFileSync(join(folder, "cert"), "utf8") + readFileSync(join(folder, "key"), "utf8"));
    return file;
  });
  const pem = readFileSync(right);
  const url = await listen(t, tls.createServer({ cert: pem, key: pem, ca: pem, requestCert: true }, forward()), "https");
  const { name } = await newQueue();
  for (const caFile of [wrong, undefined]) await bothFail(t, withoutRetry({ url, caFile, certFile: right }, name), InvalidError, /caFile/);
  t.expect((await failure(withoutRetry({ url, caFile: right }, name).send(1))).message).toMatch("certFile");

  const queue = withoutRetry({ url, caFile: right, certFile: right }, name);
  startWorker(t, queue, () => "encrypted");
  t.expect(await (await queue.send(1)).result()).toBe("encrypted");
});

test("startNode says how to get the program", async (t) => {
  t.expect((await failure(startNode({ program: join(newFolder(t), "fastqueue") }))).message).toMatch("go install");
});

test("a worker waits once a proxy has responded", async (t) => {
  const rejection = JSON.stringify({ code: "unauthenticated", detail: "No.", request_id: "1" });
  const steps = [(r) => r.writeHead(502).end(), (r) => r.destroy(), (r) => r.destroy(), (r) => r.writeHead(401).end(rejection)];
  const server = http.createServer((_, response) => steps.shift()(response));
  t.expect(await failure(work(newClient({ url: await listen(t, server), retryTimeout: 0 }).queue("jobs")))).toBeInstanceOf(AuthError);
});

test("a URL can end with /v1", async (t) => {
  const queue = newClient({ url: `${node.url}/v1/` }).queue((await newQueue()).name);
  const job = await queue.send(1);
  startWorker(t, queue, ({ data }) => data);
  t.expect(await job.result()).toBe(1);
});
