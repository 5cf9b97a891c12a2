"""Replays an open job without running a step, and says why new code would break it."""

import asyncio
import json
from collections.abc import Awaitable
from datetime import datetime
from typing import Any, NamedTuple

from .._awaiting import finished
from .._engine._handler import Handling, Wait
from .._errors import InvalidError
from .._job import Job
from .._outcome import RESTART, UNUSED, Outcome
from .._steps._change_guard import ChangeGuard
from .._steps._flow import REQUIRED_LEVEL, End, Entry, Flow
from .._steps._rollback import compensation, payloads_of
from .._steps._step_host import Refusal, Saved
from .._steps._stops import names_of
from .._values._codec import Codec

MAX_HOLD_SECONDS = 60
"""For how long a replay waits for a slow branch at most."""

_NEW_NAME = "Keep the old code for the waiting jobs, and declare the new code under another job name"
_SYSTEM_ATTRIBUTES = ("DeadLetterQueueSource", "MessageDeduplicationId", "MessageGroupId", "Set")


class Findings(NamedTuple):
    problem: str | None
    """Why a waiting job cannot go on, with the remedy."""
    missed: list[str]
    """The saved steps and calls that the replay of a waiting job has not reached."""
    code_changed: str | None
    """The error with which a worker would hold the job."""


class _ChangeObserver(ChangeGuard):
    """Notes what is early, and ends no run. It holds only async steps, which the handler can cancel."""

    def is_early(self, noun: str, name: str) -> bool:
        super().is_early(noun, name)
        return False

    def must_hold(self, name: str, is_async: bool, has_attempts: bool) -> bool:
        if super().is_early("step", name) and not is_async:
            self._note_blocking(name)
        return is_async and self.record is not None and name not in self._known

    def judge(self) -> None:
        pass

    def _deadline(self, waiting_since: float) -> float:
        return min(super()._deadline(waiting_since), float(self._flow.job._began) + MAX_HOLD_SECONDS)

    def catch_up(self) -> None:
        pass

    async def catch_up_async(self) -> None:
        pass

    def release(self) -> None:
        """The code after the newest record may have effects, unless it leads to the wait in which the job is."""
        super().release()
        if "Waiting" not in self._flow.job._message and not self.signal:
            self._flow.ended = UNUSED
            self._flow.leave()


class _Replay(Flow):
    """A run that is also its own StepHost, and lets no step begin."""

    until_empty = False
    new_step: str | None = None
    reached_waits: tuple[str, ...] = ()

    def is_stopping(self, job: Job[Any]) -> bool:
        """A held step asks again when its hold ends."""
        with self.lock:
            if steps := self.changes.without_held(self.running):
                self.new_step = self.new_step or steps[0]._name
        return bool(steps)

    def end(self, end: End) -> None:
        """A wait or an unsaved step ends only its branch, so that the others reach their records."""
        if isinstance(end, Outcome) and end.wait and end.wait != RESTART:
            self.reached_waits += (_describe_wait(_fields(end)["Wait"]),)
        elif end is not UNUSED:
            super().end(end)

    def missed(self, *kinds: str) -> list[Entry]:
        """Returns the records from this queue whose steps and calls the handler has not asked for."""
        queue, records = self.job.queue, self.job._message["Steps"]
        own = (one for one in records if "Voided" not in one and (one.get("SavedIn") or queue) == queue)
        return [one for one in own if one["Kind"] in kinds and one["Name"] not in self._used]

    async def with_branches(self, handler: Awaitable[Any]) -> Any:
        """Gives time to the tasks that asyncio.gather leaves behind. Other tasks may never end."""
        earlier = asyncio.all_tasks()
        try:
            return await finished(await handler)
        finally:
            for pause in self.changes.pauses():
                is_complete = self.reached_waits and not self.missed("step", "call", "compensation", "commit")
                if is_complete or self.ended is UNUSED or asyncio.all_tasks() <= earlier:
                    break
                await asyncio.sleep(pause)

    def pause(self, job: Job[Any], scope: str, seconds: int) -> None:
        pass

    def watch_step(self, job: Job[Any], name: str, timeout: float | None) -> None:
        pass

    def save(self, job: Job[Any], step: str, is_unexpected: bool, done: Saved) -> None:
        done(Refusal("stopped"))


def _fields(outcome: Outcome | None) -> Any:
    return json.loads("{" + outcome.fields[1:] + "}") if outcome else {}


def _delivery(peeked: dict[str, Any], queue: dict[str, Any]) -> dict[str, Any]:
    """The present call counts as void, so that the handler begins it again."""
    wait = peeked.get("Waiting", {})
    present = ("call", wait["Name"]) if wait.get("Kind") == "call" else None
    steps = [one | {"Voided": one["Time"]} if (one["Kind"], one["Name"]) == present else one for one in peeked.get("Steps", ())]
    system = {name: peeked.get(name) for name in _SYSTEM_ATTRIBUTES}
    system["SentTimestamp"] = round(datetime.fromisoformat(peeked["Sent"]).timestamp() * 1000)
    return peeked | {"Steps": steps, "SystemAttributes": system, "Level": REQUIRED_LEVEL}


def _describe_wait(wait: Entry) -> str:
    return f"the {wait['Kind']} " + " or ".join(f'"{name}"' for name in sorted(names_of(wait)))


def _changed_option(flow: Flow) -> str | None:
    records = {(one["Kind"], one["Name"]): one for one in flow.job._message["Steps"]}
    for name, (on_rollback, commit) in flow.rollback.options.items():
        if name not in flow.named and ("compensation", name) not in records and ("commit", name) not in records:
            continue
        target = on_rollback[0] if isinstance(on_rollback, tuple | list) and on_rollback else on_rollback
        for option, saved, given in (
            ("on_rollback", records.get(("compensation", name), {}).get("Queue"), getattr(target, "name", target)),
            ("commit", ("commit", name) in records, commit),
        ):
            if saved != given:
                return f'has saved "{name}" with {option}={saved}, but the code has {option}={given}. {_NEW_NAME}'
        if on_rollback and (held := records.get(("compensation", name), {}).get("Value")):
            try:
                body = compensation(on_rollback)["MessageBody"]
            except InvalidError as error:
                return f'has saved "{name}", whose on_rollback is not valid in the code: {error}'.removesuffix(".")
            if not _is_same_payload(held, body, payloads_of(on_rollback[0])):
                problem = f'has saved "{name}" with the on_rollback payload {held:.200}, but the code has {body:.200}'
                return f"{problem}. Keep the payload, and build it only from job.turn_id, job.data and saved values"
    return None


def _is_same_payload(saved: str, given: str, codec: Codec) -> bool:
    """A new field with a default changes the text, but not what the compensation reads."""
    try:
        return saved == given or bool(json.loads(saved) == json.loads(given) or codec.decode(saved) == codec.decode(given))
    except ValueError:  # the target takes text, or cannot read the saved payload
        return False


def replay(handling: Handling, queue: dict[str, Any], peeked: dict[str, Any], wait: Wait) -> Findings:
    """`queue` has the details of the job's queue.

    job.has sees the present wait only in the job's next run. Code that skips the wait then is as
    correct as code that skips a new step, so the job passes with either answer.
    """
    found = _replay(handling, queue, peeked, wait, has_present_wait=False)
    if "Waiting" in peeked and (found.problem or found.code_changed):
        next_run = _replay(handling, queue, peeked, wait, has_present_wait=True)
        return found if next_run.problem else next_run
    return found


def _replay(handling: Handling, queue: dict[str, Any], peeked: dict[str, Any], wait: Wait, has_present_wait: bool) -> Findings:
    job = Job[Any](queue["name"], _delivery(peeked, queue))
    job._host = job._flow = flow = _Replay(job, queue.get("max_attempts") or 0)
    flow.changes = _ChangeObserver(flow)
    if "Waiting" not in peeked and not (flow.changes.record or flow.changes.signal):
        return Findings(None, [], None)
    if has_present_wait:
        flow.names.add(peeked["Waiting"]["Name"])
    outcome = handling.run(job, lambda job, value: wait(job, flow.with_branches(value)))
    if "Waiting" not in peeked:
        return Findings(None, [], flow.changes.problem())
    problem = _problem(flow, _describe_wait(peeked["Waiting"]), _fields(outcome))
    return Findings(problem, [one["Name"] for one in flow.missed("step", "call")], flow.changes.problem())


def _problem(flow: _Replay, present: str, fields: dict[str, Any]) -> str | None:
    reached = () if isinstance(flow.ended, BaseException) else flow.reached_waits
    if present in reached:
        for one in flow.missed("compensation", "commit"):
            return f'has saved a {one["Kind"]} for "{one["Name"]}", which the replay does not reach. {_NEW_NAME}'
        return _changed_option(flow)
    if flow.new_step:
        instead = f'runs the unsaved step "{flow.new_step}". Keep the names of steps, and guard a new step with job.has'
    elif reached:
        instead = f"reaches {reached[0]}. Keep the names and the order of waits, or use another job name"
    elif "Error" in fields:
        instead = f"fails with {fields['Error'].splitlines()[0]}. Let the code accept the saved payload and values"
    else:
        instead = f"ends without that wait. {_NEW_NAME}"
    return f"waits for {present}, but the replay {instead}"
