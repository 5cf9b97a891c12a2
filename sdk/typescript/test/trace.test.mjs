import { SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { test } from "vitest";
import { client, failure, newQueue, startWorker, until } from "./helpers.mjs";

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
const tracer = trace.getTracer("test");

const spanNamed = (name) => until(() => exporter.getFinishedSpans().find((span) => span.name === name));

test("a trace leads from the caller to the job and its follow-up job", async (t) => {
  const [first, second] = [await newQueue(), await newQueue({ maxAttempts: 1 })];
  startWorker(t, first, async (job) => {
    await new Promise(setImmediate);
    tracer.startSpan("inside").end();
    job.send(second, 2);
  });
  startWorker(t, second, () => Promise.reject(new RangeError("no")));
  const job = await tracer.startActiveSpan("request", (span) => first.send(1).finally(() => span.end()));

  const names = ["request", `send ${first.name}`, `process ${first.name}`, "inside", `process ${second.name}`];
  const [request, send, process, inside, followUp] = await Promise.all(names.map(spanNamed));
  const parents = [send, process, inside, followUp].map((span) => span.parentSpanContext.spanId);
  t.expect(parents).toEqual([request, send, process, process].map((span) => span.spanContext().spanId));
  t.expect([send.kind, process.kind]).toEqual([SpanKind.PRODUCER, SpanKind.CONSUMER]);
  for (const [operation, span] of Object.entries({ send, process })) {
    t.expect(span.attributes).toEqual({
      "messaging.system": "fastqueue",
      "messaging.operation.name": operation,
      "messaging.operation.type": operation,
      "messaging.destination.name": first.name,
      "messaging.message.id": job.id,
    });
  }
  t.expect([followUp.status.code, followUp.attributes["error.type"]]).toEqual([SpanStatusCode.ERROR, "RangeError"]);
});

test("a step has a span only when it runs, a wait fails none, and a child has the context", async (t) => {
  const [parents, children] = [await newQueue(), await newQueue()];
  startWorker(t, children, () => {});
  startWorker(t, parents, async (job) => {
    await job.step("charge", () => tracer.startSpan("bank").end());
    await job.call("label", children, 1);
  });
  const job = await parents.send(1);
  await job.result();
  const all = (name) => exporter.getFinishedSpans().filter((span) => span.name === name);
  const [runs, steps] = [all(`process ${parents.name}`), all("step charge")];
  t.expect(runs.map((span) => span.status.code)).toEqual([SpanStatusCode.UNSET, SpanStatusCode.UNSET]);
  const below = [...steps, ...all("bank"), ...all(`process ${children.name}`)].map((span) => span.parentSpanContext.spanId);
  t.expect(below).toEqual([runs[0], steps[0], runs[0]].map((span) => span.spanContext().spanId));
  t.expect(steps[0].kind).toBe(SpanKind.INTERNAL);
  t.expect(steps[0].attributes).toEqual({
    "messaging.system": "fastqueue",
    "messaging.destination.name": parents.name,
    "messaging.message.id": job.id,
    "fastqueue.step.name": "charge",
  });
});

test("a message without room, or with its own context, stays as it is", async (t) => {
  const queue = await newQueue({}, { text: true });
  const full = Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`a${i}`, "x"]));
  const own = { traceparent: "own" };
  const messages = [{ data: "a", attributes: full }, { data: "b", attributes: own }, { data: "x".repeat(2 ** 20) }];
  const jobs = await queue.sendMany(messages);
  startWorker(t, queue, (job) => JSON.stringify(job.attributes));
  t.expect(await Promise.all(jobs.map(async (job) => JSON.parse(await job.result())))).toEqual([full, own, {}]);
  t.expect((await spanNamed(`send ${queue.name}`)).attributes["messaging.batch.message_count"]).toBe(3);
});

test("a failed send has the code of its error", async ({ expect }) => {
  await failure(client.queue("absent").send(1));
  expect((await spanNamed("send absent")).attributes["error.type"]).toBe("queue_not_found");
});
