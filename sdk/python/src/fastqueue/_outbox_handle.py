"""What via_outbox of a job's handle returns."""

from functools import partial
from typing import Any

from ._actions import cancel_fields, signal_fields, stop_fields
from ._databases._on_commit import database_of
from ._databases._outbox import insert_async, send_to_outbox
from ._errors import invalid
from ._operations import JobCalls

_MAX_SIGNAL_BYTES = 256 << 10


class _OutboxCalls:
    def __init__(self, job: JobCalls[Any], using: object, table: str) -> None:
        if not job._key["MessageDeduplicationId"]:
            raise invalid("The outbox names a job by its key, but this handle has none. Send the job with a key, and use .job(key=...).")
        self._queue, self._table = job._queue, table
        self._key = {name: value for name, value in job._key.items() if name != "Ended"}
        self._database = database_of(using)

    def _insert(self, action: dict[str, Any], database: Any) -> None:
        if hasattr(database, "run_sync"):
            raise invalid(f"With an {type(database).__name__}, use await .job_async(key).via_outbox(...).{action['Action']}(...).")
        if (size := len(action["MessageBody"].encode())) > _MAX_SIGNAL_BYTES:
            raise invalid(f"The value of a signal can have 256 KiB, but has {size} bytes. Send an ID instead.")
        send_to_outbox(self._queue, self._key | action, database, self._table)


class OutboxHandle(_OutboxCalls):
    """Inserts rows in your transaction. "fastqueue relay" applies the committed rows of a key in their order."""

    def signal(self, name: str, value: object = None) -> None:
        """Like JobHandle.signal with `name` and `value`. If the key has no job by then, the relay marks the row as rejected."""
        self._insert(signal_fields(name, value), self._database)

    def stop(self, reason: str = "", *, before_commit: bool = False) -> None:
        """Like JobHandle.stop with `reason` and `before_commit`. The relay needs --allow-cancel."""
        self._insert(stop_fields(reason, before_commit), self._database)

    def cancel(self) -> None:
        """Like JobHandle.cancel. The relay needs --allow-cancel."""
        self._insert(cancel_fields(), self._database)


class AsyncOutboxHandle(_OutboxCalls):
    """An OutboxHandle whose methods you await."""

    async def signal(self, name: str, value: object = None) -> None:
        """Like JobHandle.signal with `name` and `value`. If the key has no job by then, the relay marks the row as rejected."""
        await self._insert_async(signal_fields(name, value))

    async def stop(self, reason: str = "", *, before_commit: bool = False) -> None:
        """Like JobHandle.stop with `reason` and `before_commit`. The relay needs --allow-cancel."""
        await self._insert_async(stop_fields(reason, before_commit))

    async def cancel(self) -> None:
        """Like JobHandle.cancel. The relay needs --allow-cancel."""
        await self._insert_async(cancel_fields())

    async def _insert_async(self, action: dict[str, Any]) -> None:
        await insert_async(partial(self._insert, action), self._database, ".job(key).via_outbox")
