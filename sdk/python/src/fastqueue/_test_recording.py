"""Records sends, signals, stops and cancels instead of making them. The module testing exports it."""

import json
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal, NoReturn
from uuid import uuid4

from ._databases._on_commit import CommitHook
from ._databases._transactions import atomic
from ._errors import invalid
from ._message import _FIELDS
from ._net._calls import Api
from ._operations import QueueCalls, Sent
from ._settings import Settings
from ._test_run import FollowUp
from ._values._codec import untyped
from ._values._notes import META_ATTRIBUTE


class _NoNode(Api):
    def request(self, *args: Any, **options: Any) -> NoReturn:
        raise invalid(
            "testing.recording only records sends, signals, stops and cancels. For a node, use testing.bound or fastqueue_client."
        )


@dataclass(frozen=True)
class RecordedAction:
    """A signal with its `name` and `value` as plain JSON, a stop with its `reason`, or a cancel.

    `id` is set only if the handle has no `key`.
    For schedule_for and unschedule_for, `id` is that of the schedule.
    The first also has `cron`, `time_zone`, and the payload as `value`.
    """

    queue: str
    key: str | None
    action: Literal["signal", "stop", "cancel", "schedule", "unschedule"]
    name: str = ""
    value: Any = None
    reason: str = ""
    id: str | None = None
    cron: str = ""
    time_zone: str = ""


def _action_of(queue: str, fields: dict[str, Any]) -> RecordedAction:
    if "id" in fields:
        schedule = {name: fields[name] for name in ("id", "cron", "time_zone") if name in fields}
        value = untyped(fields["message"]["MessageBody"]) if "message" in fields else None
        return RecordedAction(queue, None, fields["Action"], value=value, **schedule)
    key, action, body = fields["MessageDeduplicationId"], fields["Action"], fields["MessageBody"]
    return RecordedAction(
        queue,
        key,
        action,
        name=fields.get("Name", ""),
        value=json.loads(body) if action == "signal" and body else None,
        reason=body if action == "stop" else "",
        id=None if key else fields["MessageId"],
    )


class Recording(Sequence[FollowUp]):
    """The sends so far, each with its `queue`, `data` and `options`."""

    def __init__(self) -> None:
        self._api: Api = _NoNode(Settings("http://127.0.0.1", {"api_key": "none"}))
        self._sends: list[FollowUp] = []
        self._actions: list[RecordedAction] = []

    @property
    def actions(self) -> list[RecordedAction]:
        """The signals, stops, cancels and changes of customer schedules so far. Those of via_outbox appear after the commit."""
        self._committed()
        return list(self._actions)

    def of[In](self, queue: QueueCalls[In, Any]) -> list[In]:
        """Returns the payloads that were sent to a job type, topic or queue."""
        return [one.data for one in self._committed() if one.queue == queue.name]

    def __getitem__(self, index: Any) -> Any:
        return self._committed()[index]

    def __len__(self) -> int:
        return len(self._committed())

    def __eq__(self, other: object) -> bool:
        return self._committed() == other

    def _add(self, queue: QueueCalls[Any, Any], fields: dict[str, Any]) -> Sent:
        if "Action" in fields:
            self._actions.append(_action_of(queue.name, fields))
            return Sent("", False, None, None)
        options: Any = {name: fields[field] for name, field in _FIELDS.items() if field in fields}
        if attributes := {name: text for name, text in options.pop("attributes", {}).items() if name != META_ATTRIBUTE}:
            options["attributes"] = attributes
        if "at" in options:
            options["at"] = datetime.fromisoformat(options["at"])
        self._sends.append(FollowUp(queue.name, queue._payloads.decode(fields["MessageBody"]), options))
        return Sent(str(uuid4()), False, options.get("key"), options.get("group"))

    def _committed(self) -> list[FollowUp]:
        """Django's TestCase never commits, so a send counts once it waits for nothing else."""
        for connection in atomic(of_test=True):
            for _, hook, *_ in () if connection in atomic() else connection.run_on_commit:
                if isinstance(hook, CommitHook) and hook.send.recording is self:
                    hook()
        return self._sends


@contextmanager
def recording() -> Iterator[Recording]:
    """Checks and records the sends of all threads during a `with` block, without a node or an outbox.

    It also records signals, stops and cancels. A direct one still reaches the node of a Client or of `bound`.
    It only records schedule_for and unschedule_for, which returns True.
    """
    before, sent = QueueCalls._recording, Recording()
    QueueCalls._recording = sent
    try:
        yield sent
    finally:
        QueueCalls._recording = before
