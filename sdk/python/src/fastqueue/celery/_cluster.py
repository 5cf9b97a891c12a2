"""The cluster that the URL of a broker or backend names."""

import math
import re
from collections.abc import Mapping, Sequence
from typing import Any, cast
from urllib.parse import unquote, urlsplit

from .._calls import Api
from .._client import Queue
from .._errors import AuthError, FastQueueError, invalid
from .._queue_settings import QueueSettings
from .._settings import ClientOptions, Settings

SCHEMES = {"fastqueue": "http", "fastqueues": "https"}

_MAX_LENGTH = 100_000_000  # the largest that a queue allows; applications for Redis expect no limit
_WORKER_RETRY_SECONDS = 120

_is_worker = False


def become_worker(**_: object) -> None:
    """Makes this process patient. A web request should fail soon, but a worker would lose a result or the rest of a chain."""
    global _is_worker
    _is_worker = True


def is_worker() -> bool:
    return _is_worker


class Cluster:
    """Reads URLs like fastqueue://:KEY@HOST:PORT/PREFIX. Without a host or a key, the variables of the library apply."""

    def __init__(self, urls: Sequence[str], options: Mapping[str, Any]) -> None:
        own = {name: value for name, value in options.items() if name in ClientOptions.__annotations__}  # the others are for Celery
        self._has_retry_timeout = "retry_timeout" in own
        self._prefix, addresses = "", []
        for url in urls:
            parts = urlsplit(url.strip())
            if parts.scheme not in SCHEMES or parts.query or (parts.username and not parts.password):
                raise invalid(
                    "The URL must look like fastqueue://HOST:PORT or fastqueue://:KEY@HOST:PORT/PREFIX, with a colon before the key."
                )
            if parts.password:
                own.setdefault("api_key", unquote(parts.password))
            if parts.hostname:
                host = parts.netloc.rpartition("@")[2]
                addresses.append(f"{SCHEMES[parts.scheme]}://{host}" + ("" if parts.port or parts.scheme == "fastqueues" else ":9080"))
            if prefix := parts.path.strip("/"):
                self._prefix = prefix + "."
        self._api = Api(Settings(addresses, cast(ClientOptions, own)))

    def queue(self, name: str) -> Queue[str, str]:
        """Celery allows any name, such as "mail:high". Characters that FastQueue does not allow become "-"."""
        if _is_worker and not self._has_retry_timeout:
            self._api.settings.retry_timeout = _WORKER_RETRY_SECONDS
        return Queue(self._api, re.sub(r"[^A-Za-z0-9_.-]", "-", self._prefix + name), None, None, text=True)

    def close(self) -> None:
        self._api.close()


def create(queue: Queue[str, str], settings: QueueSettings) -> None:
    try:
        queue.create(**QueueSettings(max_length=_MAX_LENGTH) | settings)
    except AuthError as error:
        flags = "".join(f" --{name.replace('_', '-')} {value}" for name, value in {"max_length": _MAX_LENGTH, **settings}.items())
        error.detail += (
            f' The queue {queue.name} does not exist. Give the key that right, or run "fastqueue queue create {queue.name}{flags}".'
        )
        raise


def details(queue: Queue[str, str], settings: QueueSettings, deadline: float = math.inf) -> dict[str, Any]:
    """Returns the details of a queue, and creates it if it is missing."""
    try:
        found: dict[str, Any] = queue._api.run(queue._api.request("GET", f"/v1/queues/{queue.name}", effect="none", deadline=deadline))
        return found
    except FastQueueError as error:
        if error.code != "queue_not_found":
            raise
    create(queue, settings)
    return queue.details()


def send(queue: Queue[str, str], entry: dict[str, Any], settings: QueueSettings) -> bool:
    """Sends a message without a span, and creates its queue if it is missing. Returns False if its key is taken."""
    try:
        (sent,) = queue._api.run(queue._send_batch([entry]))
    except FastQueueError as error:
        if error.code != "queue_not_found":
            raise
        create(queue, settings)
        (sent,) = queue._api.run(queue._send_batch([entry]))
    if isinstance(sent, FastQueueError):
        raise sent
    return not sent.duplicate
