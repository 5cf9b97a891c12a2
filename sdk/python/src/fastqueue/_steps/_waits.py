"""The waits, calls and restarts of a job. Each finds the entries of its end, or ends the run."""

import math
from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime, timedelta
from typing import Any, NoReturn

from .. import _clock as time
from .. import _tracing
from .._awaiting import awaited_method
from .._endings import ChildFailed, SignalTimeout
from .._errors import InvalidError, invalid
from .._message import MAX_MESSAGE_BYTES, SendOptions, entry, seconds, size, timeout_seconds
from .._operations import QueueCalls, checked_name
from .._outcome import RESTART, Outcome, as_fields, closing_fields
from .._sends import queues_of, targets_of
from .._sets import note_follow_up
from .._values._codec import Codec
from .._values._notes import META_ATTRIBUTE
from ._call_items import OneItem, as_messages, item_body, match_bodies, match_items, meta_of
from ._flow import FEWER_CHILDREN, Entry, Flow
from ._rollback import RollbackOptions, rollback_fields
from ._step_run import Step, first_failed
from ._stops import names_of, raise_stop, stop_of_fewer_names

_MAX_CHILDREN = 500
_MAX_NAMES = 16


def _whole_seconds(flow: Flow, delay: object) -> int:
    if isinstance(delay, datetime):
        if delay.utcoffset() is None:
            raise invalid("A datetime needs a time zone, as in datetime.now(UTC).")
        delay = delay.timestamp() - time.time() - flow.job._message.get("Skipped", 0) / 1000
    elif isinstance(delay, timedelta):
        delay = delay.total_seconds()
    return 0 if isinstance(delay, int | float) and delay < 0 else math.ceil(seconds("The delay", delay))


def _begin(
    flow: Flow, noun: str, fields: dict[str, Any], entries: int, stoppable: bool, codecs: tuple[Codec, Codec] | None = None
) -> NoReturn:
    wait = fields["Wait"]
    name = wait["Name"]
    wait |= flow.changes.replay_fields()
    if flow.changes.read:
        wait["Read"] = flow.changes.read
    if stoppable:
        wait["Stoppable"] = True
    if flow.job._progress is not None:
        wait["Progress"] = flow.job._progress
    if method := awaited_method():
        flow.reject(f'job.{method} takes no await, so the job would fail after {noun} "{name}". It never blocks, so remove the await')
    with flow.lock:
        flow.check_open(noun, name)
        flow.check_room(noun, name, entries)
        if wait["Kind"] == "signal":
            if flow.job._sends and flow.job._sends.jobs and fields.get("DelaySeconds") != 0:
                problem = f'wait "{name}" comes after job.send, whose job would be sent only when this job is done'
                flow.reject(f'{problem}. To send it now, use job.step("ask", job.send, queue, data). Otherwise move it below the wait')
            flow.changes.expect_signal()
        if codecs:
            flow.codecs = codecs
        end = Outcome("ReturnMessage", as_fields(fields), targets_of(wait), wait=f'{noun} "{name}"', is_commit="Commit" in wait)
        _leave(flow, end, flow.changes.is_early(noun, name))


def _leave(flow: Flow, end: Outcome, is_early: bool) -> NoReturn:
    if is_early:
        flow.changes.defer(end)
    flow.leave(end)


def _take(flow: Flow, kind: str, name: str, other_names: Sequence[str] = (), stoppable: bool = False) -> Entry | None:
    """Takes the oldest end of a wait. A timeout needs the same first name, or the same names in any order."""
    left, names = flow.waits.get((kind, name)), {name, *other_names}
    oldest = left[0] if left else None
    for other in other_names:
        ends = (end for end in flow.waits.get((kind, other), ()) if end[1]["Kind"] == "signal" or names_of(end[1]) == names)
        if (first := next(ends, None)) and (not oldest or first[0] < oldest[0]):
            oldest = first
    stop = stop_of_fewer_names(flow, names) if stoppable and other_names else None
    if stop and (not oldest or stop[0] < oldest[0]):
        oldest = stop
    if not oldest:
        return None
    flow.waits[kind, oldest[1]["Name"]].remove(oldest)
    flow.changes.take(oldest[1])
    flow.check_origin("call" if kind == "call" else "wait", oldest[1])
    return oldest[1]


def wait(flow: Flow, kind: str, name: str, delay: object, stoppable: bool, other_names: Sequence[str] = ()) -> Entry:
    """Returns the entry that has ended a wait of the kind "sleep" or "signal"."""
    with flow.lock:
        flow.enter("wait", name)
        if not (end := _take(flow, kind, name, other_names, stoppable)):
            try:
                deadline = {} if delay is None and kind == "signal" else {"DelaySeconds": _whole_seconds(flow, delay)}
            except InvalidError as error:
                flow.reject(f'wait "{name}" cannot begin: {error}')
            fields = {"Kind": kind, "Name": name, **({"OtherNames": other_names} if other_names else {})}
            _begin(flow, "wait", {"Wait": fields, **deadline}, len(deadline), stoppable)
    if end["Kind"] == "stop":
        raise_stop(flow, name, end)
    return end


def wait_for(flow: Flow, names: Sequence[str], timeout: object, result: object, stoppable: bool) -> tuple[str, Any]:
    codec = flow.codec("wait", names[0], result)
    end = wait(flow, "signal", names[0], timeout, stoppable, names[1:])
    if end["Kind"] == "timeout":
        flow.timeout_names[names[0]] = end["Name"]
        raise flow.noted(SignalTimeout(names[0]))
    return end["Name"], flow.decode(end, codec)


def checked_names(flow: Flow, names: Iterable[str]) -> list[str]:
    """Returns the names of wait_any without repeats. A set has another first name in each process."""
    if isinstance(names, str | bytes | set | frozenset) or not isinstance(names, Iterable):
        flow.reject(f"job.wait_any takes a list of names, not one {type(names).__name__}")
    given = list(names)
    with flow.lock:
        for name in given:
            flow.enter("wait", name)
    unique = list(dict.fromkeys(given))
    if not 0 < len(unique) <= _MAX_NAMES:
        flow.reject(f"job.wait_any takes 1 to {_MAX_NAMES} names, but got {len(unique)}")
    return unique


def restart(flow: Flow, data: object) -> NoReturn:
    with flow.lock:
        flow.check_outside("job.restart")
        flow.check_open("the call of", "job.restart")
        flow.check_level()
        if not (stop := _take(flow, "restart", "restart")):
            try:
                fields = entry(flow.job._payloads.encode(data), {}) | closing_fields(flow.job)
                if attributes := fields.pop("MessageAttributes", None):
                    fields["Meta"] = attributes[META_ATTRIBUTE]
            except InvalidError as error:
                flow.reject(f"the job cannot restart: {error}")
            end = Outcome("ReturnMessage", as_fields({"Restart": fields}), queues_of(fields), wait=RESTART)
            _leave(flow, end, flow.changes.is_early("restart", "restart"))
    raise_stop(flow, "restart", stop)


def call(
    flow: Flow,
    name: str,
    queue: QueueCalls[Any, Any] | str,
    items: Iterable[Any],
    options: SendOptions,
    timeout: object,
    stoppable: bool,
    rollback: RollbackOptions,
) -> list[Any]:
    """Returns a result or a ChildFailed for each item."""
    payloads, results = (queue._payloads, queue._results) if isinstance(queue, QueueCalls) else (Codec("payload"), Codec("result"))
    is_single = isinstance(items, OneItem)
    if rollback.commit and name not in flow.names and (undoable := flow.undoable.copy()):
        if not flow.blocks_a_step():
            flow.wait_for_steps()
        if failed := first_failed(step for step in undoable if step not in flow.running):
            failed.raise_failure()
    if rollback.commit and flow.named.get(name, {}).get("Kind") != "call":
        try:
            items = as_messages(items)
        except InvalidError as error:
            flow.reject(f'call "{name}" cannot begin: {error}')
        if not items:  # the cluster takes no call without children, so an empty step commits
            Step(flow, name, lambda: None, {"on_rollback": rollback.on_rollback, "commit": rollback.commit}, None).run(())
            return []
    with flow.lock:  # not for the items: a slow generator would hold up the saves of running steps
        saved = flow.enter("call", name)
        flow.rollback.options[name] = rollback
        stop = _take(flow, "call", name)
    if stop:
        can_match = not isinstance(items, Iterator)  # reading an iterator can have an effect
        positions = match_items(flow, saved, items, payloads, is_stopped=True) if saved and can_match else None
        raise_stop(flow, name, stop, _results(flow, name, positions, results, is_stopped=True) if saved else ())
    if saved:
        return _results(flow, name, match_items(flow, saved, items, payloads), results)
    try:
        to = queue.name if isinstance(queue, QueueCalls) else checked_name("queue", queue)
        children = _children(flow, name, queue, payloads, items, options)
        deadline = {} if timeout is None else {"DelaySeconds": math.ceil(timeout_seconds(timeout))}
    except InvalidError as error:
        flow.reject(f'call "{name}" cannot begin: {error}')
    bodies = [one["MessageBody"] for one in children]
    is_repeated = flow.named.get(name, {}).get("Kind") == "call"
    if is_repeated:
        match_bodies(flow, flow.named[name], bodies)
    if not children:
        if is_repeated:
            flow.reject(f'call "{name}" has no items, but had some before the retry. Compute the items in a step')
        return []
    wait: dict[str, Any] = {"Kind": "call", "Name": name, "Queue": to, "Children": children, **rollback_fields(flow, "call", name)}
    if not is_single:
        wait["Meta"] = meta_of(bodies)
    if not flow.job._host.until_empty:
        wait["Postpone"] = True
    entries = 0 if is_repeated else 1 + len(children) - len(flow.children[name])
    _begin(flow, "call", {"Wait": wait, **deadline}, entries, stoppable, (payloads, results))


def _results(flow: Flow, name: str, positions: list[int] | None, codec: Codec, is_stopped: bool = False) -> list[Any]:
    def result(index: int, end: Entry) -> Any:
        if end.get("Error"):
            return flow.noted(ChildFailed(name, index, end["MessageId"], end["Error"]))
        if not is_stopped:
            return flow.decode(end, codec)
        try:
            return codec.decode(end["Value"]) if end.get("Value") else codec.missing()
        except Exception as error:  # the clean-up must still run
            return ChildFailed(name, index, end["MessageId"], f"invalid_result: {error}")

    ends = {positions[end["Index"]] if positions else end["Index"]: end for end in flow.children[name]}
    results = [result(index, end) for index, end in sorted(ends.items())]
    detail = ""
    for one in results:
        if isinstance(one, ChildFailed) and one.reason == "result_too_large":
            one._detail = detail = detail or _explain_size(flow)
    return results


def _explain_size(flow: Flow) -> str:
    records = [one for one in flow.job._message["Steps"] if one["Kind"] != "signal"]
    total = sum(len(one.get(field, "").encode()) for one in records for field in ("Name", "Value", "Error"))
    limit = "1.25 MiB" if flow.job.died_in else "1 MiB"
    problem = f"The step records of this job have {total} bytes without that result, and the limit is {limit}"
    return f". {problem}. Store the results elsewhere, and return their addresses"


def _children(flow: Flow, name: str, queue: object, payloads: Codec, items: Iterable[Any], options: SendOptions) -> list[dict[str, Any]]:
    messages = as_messages(items)
    if (count := len(messages)) > _MAX_CHILDREN:
        advice = "Split it into several calls"
        if (entries := flow.count + count + math.ceil(count / _MAX_CHILDREN)) > flow.max_entries:
            advice = f"With several calls, the job would have {entries} entries of at most {flow.max_entries}. {FEWER_CHILDREN}"
        raise invalid(f"It has {count} children, and the limit is {_MAX_CHILDREN}. {advice}.")
    children = []
    for one in messages:
        own = options | one.options
        if isinstance(queue, QueueCalls):
            own = queue._options(one.data, own, is_child=True)
        children.append(entry(item_body(payloads, one.data, flow.named.get(name, {})), own))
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
