"""Replays a waiting job without running a step, and says why new code would break it."""

import json
from datetime import datetime
from typing import Any

from .._engine._handler import Handling, Wait
from .._job import Job
from .._outcome import UNUSED
from .._steps._flow import End, Entry, Flow
from .._steps._step_host import Refusal, Saved
from .._steps._stops import names_of

_NEW_NAME = "Keep the old code for the waiting jobs, and declare the new code under another job name"
_SYSTEM_ATTRIBUTES = ("DeadLetterQueueSource", "MessageDeduplicationId", "MessageGroupId", "Set")


class _Replay(Flow):
    """A run that is also its own StepHost, and lets no step begin."""

    until_empty = False
    new_step: str | None = None

    def is_stopping(self, job: Job[Any]) -> bool:
        with self.lock:
            self.new_step = self.new_step or next(iter(self.running))._name
        return True

    def end(self, end: End) -> None:
        if end is not UNUSED:  # an unsaved step ends only its branch, because another branch may have the wait
            super().end(end)

    def watch_step(self, job: Job[Any], name: str, timeout: float | None) -> None:
        pass

    def save(self, job: Job[Any], step: str, is_unexpected: bool, done: Saved) -> None:
        done(Refusal("stopped"))


def _delivery(peeked: dict[str, Any], is_workflow: bool) -> dict[str, Any]:
    """The present call counts as void, so that the handler begins it again."""
    wait = peeked["Waiting"]
    present = (wait["Kind"], wait["Name"]) if wait["Kind"] == "call" else None
    steps = [one | {"Voided": True} if (one["Kind"], one["Name"]) == present else one for one in peeked.get("Steps", ())]
    system = {name: peeked.get(name) for name in _SYSTEM_ATTRIBUTES}
    system["SentTimestamp"] = round(datetime.fromisoformat(peeked["Sent"]).timestamp() * 1000)
    return peeked | {"Steps": steps, "SystemAttributes": system, "Workflow": is_workflow, "Rollbacks": True}


def _describe_wait(wait: Entry) -> str:
    return f"the {wait['Kind']} " + " or ".join(f'"{name}"' for name in sorted(names_of(wait)))


def _changed_option(flow: Flow) -> str | None:
    records = {(one["Kind"], one["Name"]): one for one in flow.job._message["Steps"]}
    for name, (on_rollback, commit) in flow.rollback.options.items():
        if name not in flow.named:
            continue
        target = on_rollback[0] if isinstance(on_rollback, tuple | list) and on_rollback else on_rollback
        for option, saved, given in (
            ("on_rollback", records.get(("compensation", name), {}).get("Queue"), getattr(target, "name", target)),
            ("commit", ("commit", name) in records, commit),
        ):
            if saved != given:
                return f'has saved "{name}" with {option}={saved}, but the code has {option}={given}. {_NEW_NAME}'
    return None


def problem_of(handling: Handling, queue: dict[str, Any], peeked: dict[str, Any], wait: Wait) -> str | None:
    """Returns what goes wrong, and the remedy. `queue` has the details of the job's queue."""
    job = Job[Any](queue["name"], _delivery(peeked, bool(queue.get("workflow"))))
    job._host = job._flow = flow = _Replay(job, queue.get("max_attempts") or 0)
    outcome = handling.run(job, wait)
    fields = json.loads("{" + outcome.fields[1:] + "}") if outcome else {}
    present = _describe_wait(peeked["Waiting"])
    reached = _describe_wait(fields["Wait"]) if "Wait" in fields else None
    if reached == present and not (flow.new_step and flow.unreached()):
        return _changed_option(flow)
    if flow.new_step:
        instead = f'runs the unsaved step "{flow.new_step}". Keep the names of steps, and guard a new step with job.has'
    elif reached:
        instead = f"reaches {reached}. Keep the names and the order of waits, or use another job name"
    elif "Error" in fields:
        instead = f"fails with {fields['Error'].splitlines()[0]}. Let the code accept the saved payload and values"
    else:
        instead = f"ends without that wait. {_NEW_NAME}"
    return f"waits for {present}, but the replay {instead}"
