"""A producer and a worker with OpenTelemetry. trace_test.go describes the arguments."""

import json
import os
import sys
from typing import Any

from fastqueue import Client, Job
from opentelemetry import trace
from opentelemetry.sdk.trace import ReadableSpan, TracerProvider
from opentelemetry.sdk.trace.export import ConsoleSpanExporter, SimpleSpanProcessor


def describe(span: ReadableSpan) -> str:
    assert span.context
    fields = {
        "trace": f"{span.context.trace_id:032x}",
        "id": f"{span.context.span_id:016x}",
        "parent": f"{span.parent.span_id:016x}" if span.parent else "",
        "name": span.name,
        "kind": span.kind.name.lower(),
        "failed": not span.status.is_ok,
        "attributes": dict(span.attributes or {}),
    }
    return f"span {json.dumps(fields)}\n"


provider = TracerProvider()
provider.add_span_processor(SimpleSpanProcessor(ConsoleSpanExporter(formatter=describe)))
trace.set_tracer_provider(provider)
tracer = trace.get_tracer("application")


def handle(job: Job[Any]) -> None:
    with tracer.start_as_current_span("inside"):
        os.write(1, f"begin {job.data['name']}\n".encode())
        while not os.path.exists(job.data["gate"]):
            job.sleep(0.02)
    if job.data["next"]:
        job.send(job.data["next"], {**job.data, "next": ""})


queue = Client().queue(sys.argv[2])
if sys.argv[1] == "send":
    with tracer.start_as_current_span("request"):
        queue.send(json.loads(sys.argv[3]))
else:
    queue.work(handle, concurrency=4)
