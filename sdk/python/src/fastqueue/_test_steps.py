"""Stands in for the cluster in a test of a job with steps."""

import enum
import json
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any

from ._endings import ChildFailed, Stopped, fatal
from ._errors import invalid
from ._job import Job
from ._reason import user_gives_up
from ._steps._call_items import item_hash
from ._steps._flow import Entry, invalid_step
from ._steps._step_host import SAVED_BUT_STOPPED, Refusal, Saved
from ._test_rollback import FakeRollback, replay_time
from ._values._codec import Codec

Signals = Mapping[str, Any] | Iterable[tuple[str, Any]]


class _ChildEnd(enum.Enum):
    TIMED_OUT = enum.auto()


TIMED_OUT = _ChildEnd.TIMED_OUT
"""Stands in RunOptions.children for a child that does not end within the timeout of its call,
and in RunOptions.signals for a wait that times out."""


class Rehearsal:
    """A StepHost that stops each run after its first save, so that the handler is replayed."""

    def __init__(
        self,
        max_attempts: int,
        signals: Signals,
        children: Mapping[str, Sequence[Any]],
        stop_at: str | None,
        stop_before: str | None,
        stop_reason: str,
        allows_rollbacks: bool,
    ) -> None:
        self.max_attempts = max_attempts
        self.until_empty = False
        self.entries: list[Entry] = []
        self.saved_output = 0  # its length at the latest save
        self.tries: dict[str, Entry] = {}
        self._new_tries: dict[str, Entry] = {}  # written by the current run
        self._children = children
        pairs = signals.items() if isinstance(signals, Mapping) else signals
        self._signals = [(name, value if value is None or value is TIMED_OUT else Codec("value").encode(value)) for name, value in pairs]
        self._stop_at = stop_at
        self._stop_before = stop_before
        self._stop_reason = stop_reason
        self._allows_rollbacks = allows_rollbacks
        self.rollback = FakeRollback(self._add)
        self.stop: Stopped | None = None  # once the job has reached stop_at or stop_before
        self._is_stop_pending = False
        self._has_stop_passed_restart = False

    def pause(self, job: Any, scope: str, seconds: int) -> None:
        job.run.pause = "queue" if job.run.pause == "queue" else scope

    def watch_step(self, job: Job[Any], name: str, timeout: float | None) -> None:
        """A test has no time limit to pause, and no process to kill."""

    def is_stopping(self, job: Job[Any]) -> bool:
        flow = job._steps()
        is_alone = len(flow.running) == 1 and not flow.failing  # a stop would make a failing step run twice
        if not self.stop and self._stop_before in flow.rollback.options:
            self._request_stop(self._stop_before)
        has_saved = any(one["Kind"] == "step" for one in self.entries[len(job._message["Steps"]) :])
        return (is_alone and has_saved) or self.must_roll_back()

    def must_roll_back(self) -> bool:
        return bool(self.stop) and self.rollback.is_possible()

    def _request_stop(self, name: str) -> None:
        self.stop, self._is_stop_pending = Stopped(name, self._stop_reason), True

    def _begin(self, fields: Mapping[str, Any]) -> Refusal | None:
        return self.rollback.begin(fields, bool(self.stop), self._allows_rollbacks)

    def save(self, job: Any, step: str, is_unexpected: bool, done: Saved) -> None:
        fields = json.loads("{" + step + "}")
        if "Try" in fields:
            if refusal := self._begin(fields["Try"]):
                done(refusal)
                return
            name = fields["Try"]["Name"]
            tries = self.tries if name in job._steps().cancelled else self._new_tries
            tries[name] = fields["Try"]
        else:
            fields["Step"].pop("Parallel", None)  # the code of a test never changes between its runs
            self._add("step", **fields["Step"], Sent=len(fields.get("Send", ())))
            self.saved_output = len(job.run.output)
            self.rollback.end(fields["Step"]["Name"], "NoEffect" not in fields["Step"])
            for tries in self.tries, self._new_tries:
                tries.pop(fields["Step"]["Name"], None)
        done(SAVED_BUT_STOPPED if self.must_roll_back() else None)

    def end_run(self, *, counts_tries: bool) -> None:
        """A replay that only a test makes must use no try, like a graceful stop."""
        self.tries |= {name: one for name, one in self._new_tries.items() if counts_tries or "Error" in one}
        self.tries = {name: one for name, one in self.tries.items() if one.get("Count") or "Error" in one}  # as in the cluster
        self._new_tries = {}

    def stops(self, kind: str, names: Sequence[str], is_stoppable: bool, wait: Mapping[str, Any] | None = None) -> bool:
        """Records the stop if it ends this wait, call or restart. Raises it if it ends the job."""
        if not self.stop and self._stop_at in names:
            self._request_stop(names[0])
        refusal = self._begin(wait) if wait else None
        if refusal and refusal.kind == "invalid":
            raise invalid_step(f'call "{names[0]}" was rejected: {refusal.detail}')
        if self.stop and (refusal or self.must_roll_back()):
            raise self.stop
        if is_stoppable and self._swallows_stop(names[0]):
            raise fatal(f'stop_swallowed: the job has got its stop at "{names[0]}", but keeps repeating that wait')
        if not (self._is_stop_pending and is_stoppable) or (wait and kind == "call" and self._cleans_up(wait["Queue"])):
            return False
        self._stop_at, self._is_stop_pending = None, False
        self._add("stop", Name=names[0], Ends=kind, Value=self._stop_reason, **replay_time(wait or {}))
        return True

    def _swallows_stop(self, name: str) -> bool:
        ends = [one["Kind"] for one in self.entries if one["Name"] == name and one["Kind"] in ("stop", "sleep", "timeout")]
        return "stop" in ends[:-1] and self._allows_rollbacks

    def _cleans_up(self, queue: str) -> bool:
        """No stop ends the first call after a failure, nor further calls before the next wait to queues that were new then."""
        cleans_up = is_known = was_known = False
        for one in self.entries:
            if "Error" in one or one["Kind"] == "timeout":
                cleans_up, was_known = True, is_known
            elif one["Kind"] in ("sleep", "signal"):
                cleans_up = False
            elif one["Kind"] == "call":
                cleans_up, is_known = cleans_up and not was_known, is_known or one["Queue"] == queue
        return cleans_up

    def restart(self, unread_signals: Sequence[int]) -> bool:
        """Returns False if a stop takes the place of the restart."""
        if self.stops("restart", ["restart"], self._has_stop_passed_restart or self._stop_at == "restart"):
            return False
        self.rollback.check_committed()
        self.rollback = FakeRollback(self._add)
        self._has_stop_passed_restart = self._is_stop_pending
        self.entries, self.tries = [self.entries[position - 1] for position in unread_signals], {}
        return True

    def end_wait(self, wait: Mapping[str, Any], names: Sequence[str], has_timeout: bool, results: Codec) -> None:
        name = wait["Name"]
        if wait["Kind"] == "sleep":
            self._add("sleep", Name=name)
        elif wait["Kind"] == "call":
            hashes = [item_hash(one["MessageBody"]) for one in wait["Children"]]
            self._end_call(wait, hashes, has_timeout, results)
            for end in self.entries[-len(hashes) :] if "Commit" in wait else ():
                if "Error" in end:
                    raise fatal(str(ChildFailed(name, end["Index"], end["MessageId"], end["Error"])))
            self.rollback.end(name, has_effect=True)
        elif signal := next((one for one in self._signals if one[0] in names), None):
            self._signals.remove(signal)
            if signal[1] is not TIMED_OUT:
                self._add("signal", Name=signal[0], Value=signal[1] or "", Awaited=True)
            elif has_timeout:
                self._add("timeout", Name=name, **replay_time(wait))
            else:
                raise invalid(f'The wait "{name}" has no timeout, so its signal cannot be TIMED_OUT.')
        else:
            self._add("timeout", Name=name, **replay_time(wait))

    def _end_call(self, call: Mapping[str, Any], hashes: list[str], has_timeout: bool, results: Codec) -> None:
        name = call["Name"]
        ends, count = self._children.get(name), len(hashes)
        if not isinstance(ends, list | tuple) or len(ends) != count:
            raise invalid(f'The call "{name}" has {count} children. Give a result or an exception for each: children={{"{name}": [...]}}.')
        ids = [f"00000000-0000-0000-0001-{len(self.entries) + i:012}" for i in range(count)]
        self._add("call", Name=name, Queue=call["Queue"], Children=ids, Hashes=hashes, Meta=call.get("Meta"), **replay_time(call))
        for i, end in enumerate(ends):
            if end is TIMED_OUT:
                if not has_timeout:
                    raise invalid(f'The call "{name}" has no timeout, so its children cannot be TIMED_OUT.')
                self._add("child", Name=name, Index=i, MessageId=ids[i], Error="timeout")
            elif isinstance(end, BaseException):
                self._add("child", Name=name, Index=i, MessageId=ids[i], Error=f"dead: {end}", Technical=not user_gives_up(end))
            else:
                self._add("child", Name=name, Index=i, MessageId=ids[i], Value="" if end is None else results.encode(end))

    def _add(self, kind: str, **fields: Any) -> Entry:
        self.entries.append({"Kind": kind, "Time": datetime.now(UTC).isoformat(), **fields})
        return self.entries[-1]
