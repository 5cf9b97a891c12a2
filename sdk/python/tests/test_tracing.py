import pytest
from conftest import PATIENCE, eventually
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace import SpanKind, StatusCode, get_current_span

from fastqueue import NotFoundError, RetryAfter, _tracing
from fastqueue.testing import working


@pytest.fixture
def traced(monkeypatch):
    """The global provider can be set only once, and would stay for the other tests."""
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    monkeypatch.setattr(_tracing, "_tracer", provider.get_tracer("test"))
    return provider.get_tracer("application"), exporter.get_finished_spans


def test_trace_leads_through_follow_up_jobs(connect, queue, traced):
    tracer, finished = traced
    current = []

    def handle(job):
        current.append(get_current_span().get_span_context().span_id)
        job.send(queue, 1 // job.data - 1)

    with tracer.start_as_current_span("request"):
        job = connect().queue("jobs").send(1)
    with working(queue, handle):
        eventually(lambda: len(finished()) == 4)
    send, request, first, second = finished()
    assert [(s.name, s.kind, s.parent.span_id) for s in (send, first, second)] == [
        ("send jobs", SpanKind.PRODUCER, request.context.span_id),
        ("process jobs", SpanKind.CONSUMER, send.context.span_id),
        ("process jobs", SpanKind.CONSUMER, first.context.span_id),
    ]
    assert current == [first.context.span_id, second.context.span_id]
    assert send.attributes["messaging.message.id"] == first.attributes["messaging.message.id"] == job.id
    assert (second.status.status_code, second.attributes["error.type"]) == (StatusCode.ERROR, "ZeroDivisionError")


def test_full_message_goes_without_a_context(queue, traced):
    jobs = [queue.send(1, attributes={str(i): "x" for i in range(10)}), queue.send("x" * ((1 << 20) - 2))]
    with working(queue, lambda job: "traceparent" in job.attributes):
        assert [job.result(PATIENCE) for job in jobs] == [False, False]


def test_failed_send_has_its_code(fastqueue_client, traced):
    with pytest.raises(NotFoundError):
        fastqueue_client.queue("missing").send_many([1, 2])
    (span,) = traced[1]()
    assert (span.attributes["error.type"], span.attributes["messaging.batch.message_count"]) == ("queue_not_found", 2)


def test_postponed_job_is_no_error(queue, traced):
    def postpone(job):
        raise RetryAfter(3600)

    queue.send(1)
    with working(queue, postpone):
        eventually(lambda: len(traced[1]()) == 2)
    assert traced[1]()[1].status.status_code == StatusCode.UNSET


def test_steps_that_run_have_spans_and_a_wait_is_no_error(queue, traced):
    def handle(job):
        if job.data == "parent":
            job.step("charge", int)
            job.call("label", queue, "child")

    queue.send("parent")
    with working(queue, handle):
        eventually(lambda: len(traced[1]()) == 5)
    _, step, first, child, _ = spans = traced[1]()
    assert (step.name, step.attributes["fastqueue.step.name"]) == ("step charge", "charge")
    assert step.parent.span_id == child.parent.span_id == first.context.span_id
    assert {span.status.status_code for span in spans} == {StatusCode.UNSET}
