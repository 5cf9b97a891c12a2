// A producer and a worker with OpenTelemetry. trace_test.go describes the arguments.
import { existsSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import { NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { Client } from "fastqueue";

const exporter = {
  export(spans, done) {
    for (const span of spans) {
      const fields = {
        trace: span.spanContext().traceId,
        id: span.spanContext().spanId,
        parent: span.parentSpanContext?.spanId,
        name: span.name,
        kind: SpanKind[span.kind].toLowerCase(),
        failed: span.status.code === SpanStatusCode.ERROR,
        attributes: span.attributes,
      };
      console.log("span", JSON.stringify(fields));
    }
    done({ code: 0 });
  },
};
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();

function inSpan(name, run) {
  return trace.getTracer("application").startActiveSpan(name, (span) => run().finally(() => span.end()));
}

async function handle(job) {
  await inSpan("inside", async () => {
    console.log("begin", job.data.name);
    while (!existsSync(job.data.gate)) await setTimeout(20, null, { signal: job.signal });
  });
  if (job.data.next) job.send(job.data.next, { ...job.data, next: "" });
}

const [action, name, data] = process.argv.slice(2);
const queue = new Client().queue(name);
if (action === "send") await inSpan("request", () => queue.send(JSON.parse(data)));
else await queue.work(handle, { concurrency: 4 });
