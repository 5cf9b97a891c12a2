"""Spans for sends, jobs and steps, if the API of OpenTelemetry is installed."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import Any

from ._endings import Stopped
from ._message import MAX_ATTRIBUTES, MAX_MESSAGE_BYTES, size
from ._net._calls import log
from ._reason import causes, decision_of


def _propagator() -> Any:
    try:
        from opentelemetry import propagate
    except Exception as error:  # OTEL_PROPAGATORS names one that is not installed
        from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

        log.warning("Jobs use the propagator tracecontext. Check the variables OTEL_*: %r", error)
        return TraceContextTextMapPropagator()
    return propagate


try:
    from opentelemetry import trace

    propagate = _propagator()
    _tracer: trace.Tracer | None = trace.get_tracer("fastqueue")
except ImportError:
    _tracer = None
except Exception as failure:
    log.warning("Jobs are not traced. Check the variables OTEL_*: %r", failure)
    _tracer = None

LARGEST_CONTEXT = 600  # bytes
_nothing = nullcontext()


def _attributes(operation: str, queue: str) -> dict[str, str | int]:
    return {
        "messaging.system": "fastqueue",
        "messaging.operation.name": operation,
        "messaging.operation.type": operation,
        "messaging.destination.name": queue,
    }


def _record(span: trace.Span, error: BaseException) -> None:
    span.set_attribute("error.type", getattr(error, "code", None) or type(error).__qualname__)
    span.set_status(trace.StatusCode.ERROR, type(error).__qualname__)
    span.record_exception(error)


def inject(entries: Sequence[dict[str, Any]], span: trace.Span | None = None) -> None:
    """Adds the context of a span, or else the current one, to the messages that have room and no context."""
    if _tracer is None:
        return
    carrier: dict[str, str] = {}
    propagate.inject(carrier, trace.set_span_in_context(span) if span else None)
    for fields in entries if "traceparent" in carrier else ():
        attributes = fields.setdefault("MessageAttributes", {})
        for name in () if "traceparent" in attributes else ("traceparent", "tracestate"):
            if carrier.get(name) and len(attributes) < MAX_ATTRIBUTES and size(fields) + LARGEST_CONTEXT <= MAX_MESSAGE_BYTES:
                attributes.setdefault(name, carrier[name])


@contextmanager
def sending(queue: str, entries: Sequence[dict[str, Any]], *, is_batch: bool) -> Iterator[trace.Span | None]:
    """The span is never the current one, because a call is a generator that its driver leaves between its steps."""
    if _tracer is None:
        yield None
        return
    span = _tracer.start_span(f"send {queue}", kind=trace.SpanKind.PRODUCER, attributes=_attributes("send", queue))
    if is_batch:
        span.set_attribute("messaging.batch.message_count", len(entries))
    inject(entries, span)
    try:
        yield span
    except Exception as error:
        _record(span, error)
        raise
    finally:
        span.end()


def processing(queue: str, message: Mapping[str, Any]) -> AbstractContextManager[None]:
    attributes = message.get("Attributes") or {}
    if _tracer is None or ("traceparent" not in attributes and isinstance(trace.get_tracer_provider(), trace.ProxyTracerProvider)):
        return _nothing  # nothing to record or to pass on
    context = propagate.extract({name: v for name, v in attributes.items() if isinstance(v, str)})
    own = _attributes("process", queue) | {"messaging.message.id": message["MessageId"]}
    return _running(_tracer, f"process {queue}", context, trace.SpanKind.CONSUMER, own)


def step(queue: str, message_id: str, name: str) -> AbstractContextManager[None]:
    if _tracer is None or not trace.get_current_span().get_span_context().is_valid:
        return _nothing
    own = {"messaging.system": "fastqueue", "messaging.destination.name": queue, "messaging.message.id": message_id}
    return _running(_tracer, f"step {name}", None, trace.SpanKind.INTERNAL, own | {"fastqueue.step.name": name})


@contextmanager
def _running(tracer: trace.Tracer, name: str, context: Any, kind: trace.SpanKind, attributes: Mapping[str, Any]) -> Iterator[None]:
    with tracer.start_as_current_span(name, context, kind, attributes, record_exception=False, set_status_on_exception=False) as span:
        try:
            yield
        except BaseException as error:
            is_failure = not (decision := decision_of(error)) or decision.is_failure
            if is_failure and not any(isinstance(one, Stopped) for one in causes(error)):
                _record(span, error)
            raise
