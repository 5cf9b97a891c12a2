"""The cluster's rules for on_rollback and commit, in a test without a node."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ._endings import fatal
from ._status import Compensates
from ._steps._flow import Entry
from ._steps._step_host import Refusal
from ._values._codec import Codec
from ._values._notes import Noted
from ._values._step_value import encode_step_value, for_compensation


def saved_values(name: str, records: Sequence[Entry]) -> dict[str, Any]:
    """Returns the fields with which a compensation learns the outcome of its step or call."""
    ends = [one for one in records if one["Name"] == name and one["Kind"] in ("step", "child")]
    texts = [None if "Error" in one else one.get("Value", "") for one in ends]
    fields: dict[str, Any] = {"Values": texts} if ends and ends[0]["Kind"] == "child" else {}
    return fields | ({"Value": texts[0], "Meta": ends[0].get("Meta")} if len(texts) == 1 and texts[0] is not None else {})


def replay_time(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Returns what a record takes over from its try, wait or call."""
    return {"ReplayMs": fields["ReplayMs"]} if "ReplayMs" in fields else {}


def as_delivered(given: Compensates) -> dict[str, Any]:
    encode = Codec("value").encode
    fields: dict[str, Any] = {"Queue": given.queue, "MessageId": given.job_id, "Step": given.step, "Reason": given.reason}
    if given.has_value or given.value is not None:
        text = Noted.of(for_compensation(encode_step_value(given.value, None), given.value))
        fields |= {"Value": str(text), "Meta": text.packed()}
    if given.values is not None:
        fields["Values"] = list(map(encode, given.values))
    return fields


class FakeRollback:
    """Lasts until the job restarts. `add` appends a step record, and returns it."""

    def __init__(self, add: Callable[..., Entry]) -> None:
        self.held: dict[str, Mapping[str, Any]] = {}  # compensations, by their steps and calls
        self.is_committing = False
        self._commit: Entry | None = None
        self._begun: set[str] = set()
        self._add = add

    def is_possible(self) -> bool:
        return bool(self.held) and not self._commit

    def begin(self, fields: Mapping[str, Any], is_stopped: bool, is_allowed: bool) -> Refusal | None:
        """Takes the fields of a try or a call."""
        name, compensation = fields["Name"], fields.get("OnRollback")
        if name in self._begun or not (compensation or "Commit" in fields):
            return None
        if not is_allowed:
            return Refusal("invalid", "on_rollback and commit need a job that is no dead letter")
        if self._commit:
            return Refusal("invalid", f'on_rollback and commit cannot follow the commit "{self._commit["Name"]}"')
        if is_stopped:
            return Refusal("job_stopped")
        self._begun.add(name)
        if compensation:
            self.held[name] = compensation
            self._add("compensation", Name=name, Queue=compensation["Queue"], Value=compensation["MessageBody"], **replay_time(fields))
        if "Commit" in fields:
            self._commit, self.is_committing = self._add("commit", Name=name, **replay_time(fields)), True
        return None

    def end(self, name: str, has_effect: bool) -> None:
        """Learns that a step is saved, or that a call has succeeded."""
        if self._commit and self._commit["Name"] == name:
            self.is_committing = False
            if has_effect:
                self.held = {}
            else:
                self._commit["Voided"], self._commit = self._commit["Time"], None

    def check_committed(self) -> None:
        if self.held or self.is_committing:
            raise fatal("not_committed: the job has ended before its commit. Give its last step commit=True")
