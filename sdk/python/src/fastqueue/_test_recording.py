"""Records sends instead of making them. The module testing exports it."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime
from typing import Any, NoReturn
from uuid import uuid4

from ._databases._on_commit import PendingSend
from ._databases._transactions import atomic
from ._errors import invalid
from ._message import _FIELDS
from ._net._calls import Api
from ._operations import In, QueueCalls, Sent
from ._settings import Settings
from ._test_run import FollowUp


class _NoNode(Api):
    def request(self, *args: Any, **options: Any) -> NoReturn:
        raise invalid("testing.recording only records sends. For a node, use testing.bound or fastqueue_client.")


class Recording(Sequence[FollowUp]):
    """The sends so far, each with its `queue`, `data` and `options`."""

    def __init__(self) -> None:
        self._api: Api = _NoNode(Settings("http://127.0.0.1", {"api_key": "none"}))
        self._sends: list[FollowUp] = []

    def of(self, queue: QueueCalls[In, Any]) -> list[In]:
        """Returns the payloads that were sent to a job type, topic or queue."""
        return [one.data for one in self._committed() if one.queue == queue.name]

    def __getitem__(self, index: Any) -> Any:
        return self._committed()[index]

    def __len__(self) -> int:
        return len(self._committed())

    def __eq__(self, other: object) -> bool:
        return self._committed() == other

    def _add(self, queue: QueueCalls[Any, Any], fields: dict[str, Any]) -> Sent:
        options: Any = {name: fields[field] for name, field in _FIELDS.items() if field in fields}
        if "at" in options:
            options["at"] = datetime.fromisoformat(options["at"])
        self._sends.append(FollowUp(queue.name, queue._payloads.decode(fields["MessageBody"]), options))
        return Sent(str(uuid4()), False, options.get("key"), options.get("group"))

    def _committed(self) -> list[FollowUp]:
        """Django's TestCase never commits, so a send counts once it waits for nothing else."""
        for connection in atomic(of_test=True):
            for _, hook, *_ in () if connection in atomic() else connection.run_on_commit:
                if isinstance(hook, PendingSend) and hook.recording is self:
                    hook()
        return self._sends


@contextmanager
def recording() -> Iterator[Recording]:
    """Checks and records the sends of all threads during a `with` block, without a node or an outbox."""
    before, sent = QueueCalls._recording, Recording()
    QueueCalls._recording = sent
    try:
        yield sent
    finally:
        QueueCalls._recording = before
