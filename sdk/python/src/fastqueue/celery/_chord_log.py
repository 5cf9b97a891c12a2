"""Counts the tasks of a chord.

The events of a chord are the ready messages of one group, which a peek returns in the order in which they were stored. So all readers
agree on the task that has completed the chord, and need no lock. A checkpoint lets them skip the events that others have counted.
A set could count too, but it expires after a day without a new member, and reading its members scans their whole queue.
"""

import hashlib
import json
import os
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import asdict, dataclass
from typing import Any

from .._client import Queue
from .._errors import FastQueueError, NotFoundError
from .._message import entry

Event = dict[str, Any]  # has its "key", and "size", "added", "header" or, for a task that has ended, "index"

_PAGE = 16  # events between two checkpoints
_BATCH = 1000
_LONGEST_INLINE = 1000  # a longer value has its own message, so that counting does not read it


def digest(*names: object) -> str:
    return hashlib.sha256(ascii(names).encode()).hexdigest()[:32]


@dataclass
class _Tally:
    first: str  # the ID of the first event; Celery can run a chord again with the same ID
    after: str | None = None
    size: int | None = None
    added: int = 0
    ended: int = 0
    closer: str | None = None  # the key of the event that has completed the chord

    def count(self, event: Event) -> None:
        self.size = event.get("size", self.size)
        self.added += event.get("added", 0)
        if "index" in event:
            self.ended += 1
            if self.closer is None and self.size is not None and self.ended >= self.size + self.added:
                self.closer = event["key"]


class ChordLog:
    def __init__(self, queue: Queue[str, str], group_id: object) -> None:
        self._queue = queue
        self._group = digest(str(group_id))
        self._checkpoint = f"{self._group}:checkpoint"

    def append(self, event: Event, name: str | None = None, value: str = "") -> str:
        """Stores an event, unless one has the same name. Returns its key."""
        key = f"{self._group}:{name or os.urandom(16).hex()}"
        if len(value) > _LONGEST_INLINE:
            self._send(entry(value, {"key": key + ":value"}))
        inline = value if len(value) <= _LONGEST_INLINE else None
        self._send(entry(json.dumps(event | {"key": key, "value": inline}), {"key": key, "group": self._group}))
        return key

    def events_if_closed_by(self, key: str) -> list[Event] | None:
        """Returns all events if the one with this key has completed the chord."""
        page = self._page(None, _PAGE)
        if not page["Messages"]:
            return None
        tally, is_short = _Tally(page["Messages"][0]["MessageId"]), not page.get("Next")
        if not is_short and (saved := self._read(self._checkpoint)) and (known := _Tally(**json.loads(saved))).first == tally.first:
            tally, page = known, self._page(known.after, _PAGE)
        checkpoint = None
        while True:
            events = _events(page)
            for event in events:
                tally.count(event)
            if not page.get("Next"):
                break
            tally.after = page["Next"]
            checkpoint, page = json.dumps(asdict(tally)), self._page(tally.after, _PAGE)
        if tally.closer == key:
            return events if is_short else list(self.events())
        if checkpoint and not tally.closer:  # one that replaces a newer one is still correct
            self._send(entry(checkpoint, {"key": self._checkpoint, "if_exists": "replace"}))
        return None

    def events(self) -> Iterator[Event]:
        page = self._page(None, _BATCH)
        yield from _events(page)
        while page.get("Next"):
            page = self._page(page["Next"], _BATCH)
            yield from _events(page)

    def value_of(self, event: Event) -> str:
        value = self._read(event["key"] + ":value") if event["value"] is None else event["value"]
        if value is None:
            raise LookupError(f"A result of the chord has expired or was deleted in the queue {self._queue.name}.")
        return value

    def delete(self, events: list[Event]) -> None:
        events = sorted(events, key=lambda event: "size" not in event)  # without its size, the rest completes nothing
        keys = [event["key"] for event in events] + [event["key"] + ":value" for event in events if event["value"] is None]
        keys += [self._checkpoint] * (len(events) > _PAGE)
        for start in range(0, len(keys), _BATCH):
            entries = [{"Id": str(i), "MessageDeduplicationId": key} for i, key in enumerate(keys[start : start + _BATCH])]
            self._action("DeleteMessageBatch", "repeatable", Entries=entries)

    def _action(self, action: str, effect: str, **fields: object) -> Any:
        api = self._queue._api
        return api.run(api.request("POST", f"/v1/queue/{self._queue.name}", {"Action": action, **fields}, effect=effect))

    def _send(self, fields: dict[str, Any]) -> None:
        (sent,) = self._queue._api.run(self._queue._send_batch([fields]))
        if isinstance(sent, FastQueueError):
            raise sent

    def _read(self, key: str) -> str | None:
        with suppress(NotFoundError):
            return str(self._action("PeekMessage", "none", MessageDeduplicationId=key)["Messages"][0]["Body"])
        return None

    def _page(self, after: str | None, limit: int) -> Any:
        selected = {"State": "ready", "MessageGroupId": self._group}
        return self._action("PeekMessage", "none", Filter=selected, MaxNumberOfMessages=limit, After=after)


def _events(page: Any) -> list[Event]:
    return [json.loads(message["Body"]) for message in page["Messages"]]
