"""The OPTIONS of a backend, and the queues that they name."""

from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from functools import cache
from typing import Any

from .._client import Client, Queue
from .._errors import AuthError, NotFoundError, invalid
from .._message import seconds
from .._queue_settings import QueueSettings
from .._settings import ClientOptions, check_names

KEY_SECONDS = 7 * 86400  # the longest deduplication window
CRASHES = 2  # attempts in addition to max_attempts, for tasks whose worker has died
_MAX_LENGTH = 100_000_000
_LONGEST_KEEP = 30 * 86400
_MAX_ATTEMPTS = 1000 - CRASHES


class Options(ClientOptions, total=False):
    """Backend explains them, because users cannot import this class."""

    url: str | Sequence[str] | None
    prefix: str
    keep: float | timedelta
    max_attempts: int


@cache
def _client(url: str | tuple[str, ...] | None, **options: Any) -> Client:
    """Django creates a backend for each thread and each async request. They share their connections."""
    return Client(url, **options)


class Cluster:
    """Checks the options, without a request."""

    def __init__(self, options: Mapping[str, Any]) -> None:
        check_names(options, Options)
        rest = dict(options)
        url, self._prefix = rest.pop("url", None), rest.pop("prefix", "")
        self.keep = seconds("keep", rest.pop("keep", KEY_SECONDS))
        self.max_attempts: int = rest.pop("max_attempts", 1)
        if not 1 <= self.keep <= _LONGEST_KEEP:
            raise invalid(f"keep must be from 1 to {_LONGEST_KEEP:,} seconds, but is {self.keep}.")
        if type(self.max_attempts) is not int or not 1 <= self.max_attempts <= _MAX_ATTEMPTS:
            raise invalid(f"max_attempts must be a whole number from 1 to {_MAX_ATTEMPTS}, but is {self.max_attempts!r}.")
        self._client = _client(tuple(url) if isinstance(url, list) else url, **rest)

    def queue(self, name: str) -> Queue[Any, Any]:
        return self._client.queue(f"{self._prefix}{name}")

    def creating[T](self, queue: Queue[Any, Any], call: Callable[[], T]) -> T:
        """Makes a call, and creates its queue only if that is missing. So existing queues do not need the right manage."""
        try:
            return call()
        except NotFoundError as error:
            if error.code != "queue_not_found":
                raise
        settings = QueueSettings(max_length=_MAX_LENGTH, max_attempts=self.max_attempts + CRASHES, deduplication_window=KEY_SECONDS)
        try:
            queue._api.run(queue._create(settings, defaults=None))
        except AuthError as error:
            flags = f"--max-length {_MAX_LENGTH} --max-attempts {settings['max_attempts']} --deduplication-window 7d"
            error.detail += f' The queue does not exist. Give the key that right, or run "fastqueue queue create {queue.name} {flags}".'
            raise
        return call()
