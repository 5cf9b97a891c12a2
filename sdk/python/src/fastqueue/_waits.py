"""The waits and calls of a job. Each finds the entries of its end, or ends the run."""

import math
from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Any, NoReturn

from . import _clock as time
from . import _tracing
from ._endings import ChildFailed, SignalTimeout
from ._errors import InvalidError, invalid
from ._flow import Entry, Flow
from ._message import MAX_MESSAGE_BYTES, Message, SendOptions, entry, seconds, size
from ._operations import QueueCalls, checked_name
from ._outcome import Outcome, as_fields
from ._sets import note_follow_up
from ._values._codec import Codec

_MAX_CHILDREN = 500


def _whole_seconds(delay: object) -> int:
    if isinstance(delay, datetime):
        if delay.utcoffset() is None:
            raise invalid("A datetime needs a time zone, as in datetime.now(UTC).")
        delay = delay.timestamp() - time.time()
    elif isinstance(delay, timedelta):
        delay = delay.total_seconds()
    return 0 if isinstance(delay, int | float) and delay < 0 else math.ceil(seconds("The delay", delay))


def _begin(flow: Flow, noun: str, fields: dict[str, Any], entries: int) -> NoReturn:
    wait = fields["Wait"]
    flow.check_room(noun, wait["Name"], entries)
    flow.leave(Outcome("ReturnMessage", as_fields(fields), wait.get("Queue", ""), wait=f'{noun} "{wait["Name"]}"'))


def wait(flow: Flow, kind: str, name: str, delay: object) -> Entry:
    """Returns the entry that has ended a wait of the kind "sleep" or "signal"."""
    with flow.lock:
        flow.enter("wait", name)
        if left := flow.waits.get((kind, name)):
            return left.popleft()
        try:
            deadline = {} if delay is None and kind == "signal" else {"DelaySeconds": _whole_seconds(delay)}
        except InvalidError as error:
            flow.reject(f'wait "{name}" cannot begin: {error}')
        _begin(flow, "wait", {"Wait": {"Kind": kind, "Name": name}, **deadline}, len(deadline))


def wait_for(flow: Flow, name: str, timeout: object, result: object) -> Any:
    codec = flow.codec("wait", name, result)
    if (end := wait(flow, "signal", name, timeout))["Kind"] == "timeout":
        raise SignalTimeout(name)
    return flow.decode(end, codec)


def call(flow: Flow, name: str, queue: QueueCalls[Any, Any] | str, items: Iterable[Any], options: SendOptions) -> list[Any]:
    """Returns a result or a ChildFailed for each item."""
    payloads, results = (queue._payloads, queue._results) if isinstance(queue, QueueCalls) else (Codec("payload"), Codec("result"))
    with flow.lock:
        if flow.enter("call", name):
            return [
                ChildFailed(name, end["Index"], end["MessageId"], end["Error"]) if end.get("Error") else flow.decode(end, results)
                for end in sorted(flow.children[name], key=lambda end: end["Index"])
            ]
        try:
            to = queue.name if isinstance(queue, QueueCalls) else checked_name("queue", queue)
            children = _children(flow, payloads, items, options)
        except InvalidError as error:
            flow.reject(f'call "{name}" cannot begin: {error}')
        if not children:
            if flow.named.get(name, {}).get("Kind") == "call":
                flow.reject(f'call "{name}" has no items, but had some before the retry. Compute the items in a step')
            return []
        flow.codecs = payloads, results
        fields = {"Wait": {"Kind": "call", "Name": name, "Queue": to, "Children": children}}
        _begin(flow, "call", fields, 1 + len(children) - len(flow.children[name]))


def _children(flow: Flow, payloads: Codec, items: Iterable[Any], options: SendOptions) -> list[dict[str, Any]]:
    if isinstance(items, str | bytes | dict):
        raise invalid(f"call_many takes a list of payloads, not one {type(items).__name__}. Use call.")
    if isinstance(items, set | frozenset):
        raise invalid("A set has another order in each process, so results and retries would mix up its items. Use sorted(items).")
    messages = [item if isinstance(item, Message) else Message(item) for item in items]
    if len(messages) > _MAX_CHILDREN:
        raise invalid(f"It has {len(messages)} children, and the limit is {_MAX_CHILDREN}. Split it into several calls.")
    children = [entry(payloads.encode(one.data), options | one.options) for one in messages]
    for child in children:
        if "MessageDeduplicationId" in child or "IfExists" in child:
            raise invalid("A child takes neither key nor if_exists.")
        if "Set" in child and child["Set"] != flow.job.set:
            note_follow_up(child["Set"])
    if (total := sum(map(size, children))) > MAX_MESSAGE_BYTES:
        raise invalid(f"Its children have {total} bytes, and the limit is {MAX_MESSAGE_BYTES}. Split it into several calls.")
    if total + len(children) * _tracing.LARGEST_CONTEXT <= MAX_MESSAGE_BYTES:
        _tracing.inject(children)
    return children
