import http from "node:http";
import { text } from "node:stream/consumers";
import { test } from "vitest";
import { failure, listen, newClient, newQueue, node, until } from "./helpers.mjs";

/** Returns a new queue behind a proxy that records sends. `intercept` can return "lose", "hold" or a status for each. */
async function proxied(t, { intercept = () => {}, settings, options, isMock, hasSpare } = {}) {
  const direct = await newQueue(settings);
  const requests = [];
  const server = http.createServer(async (incoming, response) => {
    const body = await text(incoming);
    const request = { body, key: incoming.headers["idempotency-key"], size: body && JSON.parse(body).Entries.length };
    request.isRepeat = requests.some(({ key }) => key === request.key);
    const action = body && requests.push(request) && intercept(request);
    if (action === "hold") return;
    if (typeof action === "number") return void response.writeHead(action).end();
    const headers = { "X-API-Key": node.apiKey, ...(body && { "Idempotency-Key": request.key }) };
    const answer = await fetch(node.url + incoming.url, { method: incoming.method, headers, body: body || undefined });
    const content = await answer.text();
    if (action === "lose") response.destroy();
    else response.writeHead(answer.status, isMock ? {} : { "X-Request-Id": answer.headers.get("x-request-id") }).end(content);
  });
  const url = await listen(t, server);
  const client = newClient({ url: hasSpare ? [url, node.url] : url, ...options });
  const send = (...args) => client.queue(direct.name).send(...args);
  return {
    client,
    direct,
    requests,
    send,
    server,
    sizes: () => requests.map(({ size }) => size).sort((a, b) => a - b),
    connect: () => client.queue(direct.name).details(),
    burst: (count, argsOf = (i) => [i]) => Promise.all(range(count).map((i) => send(...argsOf(i)).catch((error) => error))),
    async stored() {
      const jobs = new Map();
      await direct.work((job) => void jobs.set(job.id, job.data), { untilEmpty: true });
      return jobs;
    },
  };
}

async function connected(t, options) {
  const scene = await proxied(t, options);
  await scene.connect();
  return scene;
}

const range = (count) => [...Array(count).keys()];
const errorsIn = (results) => results.filter((result) => result instanceof Error);
const fieldsOf = ({ name, code, status, outcome, message }) => ({ name, code, status, outcome, message });
const loseBatchOnce = ({ size, isRepeat }) => size > 1 && !isRepeat && "lose";
const invalid = { group: "g".repeat(200) };

test("sends share requests across queue objects, and each gets its own job", async (t) => {
  const scene = await connected(t);
  const jobs = await scene.burst(16);
  t.expect(scene.sizes()).toEqual([1, 1, 1, 1, 4, 8]);
  t.expect(await scene.stored()).toEqual(new Map(jobs.map((job, i) => [job.id, i])));
  await scene.send(1);
  t.expect(scene.requests.at(-1).body).toBe('{"Action":"SendMessageBatch","Entries":[{"Id":"0","MessageBody":"1"}]}');
});

test.for([false, true])("a new client combines a burst unless it talks to a mock: %s", async (isMock, t) => {
  const scene = await proxied(t, { isMock });
  const sends = scene.burst(200);
  scene.client.close();
  t.expect(errorsIn(await sends)).toEqual([]);
  t.expect(scene.sizes().at(-1)).toBe(isMock ? 1 : 100);
});

test.for([invalid, { set: "missing" }])("a bad send fails alone, like a single one: %#", async (options, t) => {
  const scene = await connected(t);
  const results = await scene.burst(16, (i) => [i, i === 10 ? options : {}]);
  t.expect(scene.sizes()).toContain(8);
  t.expect(fieldsOf(results[10])).toEqual(fieldsOf(await failure(scene.send(10, options))));
  t.expect(errorsIn(results).length).toBe(1);
  t.expect((await scene.stored()).size).toBe(15);
});

test("a full queue rejects only the sends without room", async (t) => {
  const scene = await connected(t, { settings: { maxLength: 10 } });
  const errors = errorsIn(await scene.burst(16));
  t.expect(errors.map(fieldsOf)).toEqual(Array(6).fill(fieldsOf(await failure(scene.send(0)))));
});

test("doubt remains after the last success of a batch", async (t) => {
  const scene = await connected(t, { intercept: loseBatchOnce });
  const errors = errorsIn(await scene.burst(8, (i) => [i, i === 5 || i === 7 ? { set: "missing" } : {}]));
  t.expect(scene.sizes()).toEqual([1, 1, 1, 1, 4, 4]);
  t.expect(errors.map(({ outcome }) => outcome)).toEqual(["not_applied", "unknown"]);
});

test("a retry repeats the batch, and stores nothing twice", async (t) => {
  const scene = await connected(t, { intercept: loseBatchOnce });
  t.expect(errorsIn(await scene.burst(16))).toEqual([]);
  t.expect(scene.sizes()).toEqual([1, 1, 1, 1, 4, 4, 8, 8]);
  t.expect((await scene.stored()).size).toBe(16);
});

test("a bad send fails alone after a lost response", async (t) => {
  const scene = await connected(t, { intercept: loseBatchOnce });
  const errors = errorsIn(await scene.burst(8, (i) => [i, i === 6 ? invalid : {}]));
  t.expect(scene.sizes().slice(-2)).toEqual([4, 4]);
  t.expect(errors.map(fieldsOf)).toEqual([fieldsOf(await failure(scene.send(6, invalid)))]);
  t.expect([...(await scene.stored()).values()].sort()).toEqual([0, 1, 2, 3, 4, 5, 7]);
});

test.for([400, 413, 502])("a batch that may be stored is not sent again in parts after %i", async (status, t) => {
  const intercept = (request) => (request.isRepeat ? status : loseBatchOnce(request));
  const scene = await connected(t, { intercept, options: { retryTimeout: 0.5 } });
  const errors = errorsIn(await scene.burst(8));
  t.expect([...new Set(errors)].map(({ name, outcome }) => [name, outcome])).toEqual(Array(4).fill(["UnavailableError", "unknown"]));
  t.expect((await scene.stored()).size).toBe(8);
});

test("batches are small, and a proxy with a lower limit fails no send", async (t) => {
  const scene = await connected(t, { intercept: ({ size }) => size > 1 && 413 });
  t.expect(errorsIn(await scene.burst(32, () => ["x".repeat(16_000)]))).toEqual([]);
  t.expect(scene.sizes().at(-1)).toBe(7);
});

test("requests that hang hold up no send at the next address", async (t) => {
  const scene = await connected(t, { intercept: ({ size }) => (size === 1 ? "hold" : 502), hasSpare: true });
  const held = scene.burst(4);
  await until(() => scene.requests.length === 4);
  t.expect(errorsIn(await scene.burst(4))).toEqual([]);
  await scene.send(0);
  t.expect((await scene.stored()).size).toBe(5);
  scene.server.closeAllConnections();
  t.expect(errorsIn(await held)).toEqual([]);
});
