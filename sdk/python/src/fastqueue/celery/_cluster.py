"""The cluster that the URL of a broker or backend names."""

import ipaddress
import math
import re
from collections.abc import Mapping, Sequence
from typing import Any, cast
from urllib.parse import unquote, urlsplit

from celery.utils.serialization import strtobool

from .. import _clock as time
from .._client import Queue
from .._errors import AuthError, FastQueueError, InvalidError, invalid
from .._net._calls import Api, log
from .._operations import Sent
from .._queue_settings import QueueSettings
from .._settings import ClientOptions, Settings
from . import _envelope

SCHEMES = {"fastqueue": "http", "fastqueues": "https"}

_SWITCHES = ("keep_failed", "message_groups", "redis_priorities", "sqs_workers", "trim_results")
_NUMBERS = ("lease_time", "retry_timeout", "timeout")
_MAX_LENGTH = 100_000_000  # the largest that a queue allows; applications for Redis expect no limit
_WORKER_RETRY_SECONDS = 120
_CONNECT_SECONDS = 3  # then Celery logs the error, looks for a signal to stop, and tries again
_LONGEST_NAME = 80
_NOT_ALLOWED = re.compile(r"[^A-Za-z0-9_.-]")
_LEASE_ADVICE = (
    " Workers renew their leases while tasks run. So that an outage of the cluster starts no task twice, "
    'set "lease_time" to twice the longest outage.'
)

_is_worker = False
_warned: set[str] = set()


def become_worker(**_: object) -> None:
    """Makes this process patient. A web request should fail soon, but a worker would lose a result or the rest of a chain."""
    global _is_worker
    _is_worker = True


def is_worker() -> bool:
    return _is_worker


def connect_deadline() -> float:
    """Returns the deadline for a request with which a worker prepares its queues."""
    return time.monotonic() + _CONNECT_SECONDS if _is_worker else math.inf


def _warn_once(text: str, *values: str) -> None:
    if text % values not in _warned:
        _warned.add(text % values)
        log.warning(text, *values)


def typed_options(options: Mapping[str, Any]) -> dict[str, Any]:
    """Converts the switches and numbers that are text, as from an environment variable."""
    typed = dict(options)
    for name, value in options.items():
        if isinstance(value, str) and name in _SWITCHES + _NUMBERS:
            try:
                typed[name] = float(value) if name in _NUMBERS else bool(value and strtobool(value.strip()))
            except TypeError, ValueError:
                wanted = "a number of seconds" if name in _NUMBERS else "True or False"
                raise invalid(f'The transport option "{name}" must be {wanted}, but is {value!r:.100}.') from None
    return typed


def warn_of_options(options: Mapping[str, Any], known: set[str]) -> None:
    for name in sorted(options.keys() - known - ClientOptions.__annotations__.keys() - {"global_keyprefix"}):
        advice = _LEASE_ADVICE if name == "visibility_timeout" and "lease_time" in known else ""
        _warn_once('The transport option "%s" has no effect with FastQueue.' + advice, name)


def warn_of_ssl() -> None:
    _warn_once("broker_use_ssl has no effect with FastQueue. For TLS, use fastqueues://HOST:PORT and the transport option ca_file.")


def _require_tls(settings: Settings) -> None:
    """Plain text to a loopback address gets only a warning, so that development set-ups work."""
    text = (
        "The connection to %s is not encrypted, although fastqueues:// asks for TLS. "
        "Write each node as fastqueues://HOST:PORT, or name no host and use https:// in FASTQUEUE_URL."
    )
    plain = [address for address in settings.addresses if not address.is_tls]
    if remote := [address.url for address in plain if not _is_loopback(address.host)]:
        raise invalid(text % ", ".join(remote) + " To connect without TLS, use fastqueue://.")
    if plain:
        _warn_once(text, ", ".join(address.url for address in plain))


def _is_loopback(host: str) -> bool:
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return host == "localhost"
    return (getattr(address, "ipv4_mapped", None) or address).is_loopback


class Cluster:
    """Reads URLs like fastqueue://:KEY@HOST:PORT/PREFIX. Without a host or a key, the variables of the library apply."""

    def __init__(self, urls: Sequence[str], options: Mapping[str, Any]) -> None:
        own = {name: value for name, value in options.items() if name in ClientOptions.__annotations__}  # the others are for Celery
        self._has_retry_timeout = "retry_timeout" in own
        self._names: dict[str, str] = {}  # of queues, beyond ASCII
        self._prefix, addresses = "", []
        for url in urls:
            parts = urlsplit(url.strip())
            host = parts.netloc.rpartition("@")[2]
            if parts.scheme not in SCHEMES or "," in host or (parts.username and not parts.password):
                raise invalid(
                    "The URL must look like fastqueue://HOST:PORT or fastqueue://:KEY@HOST:PORT/PREFIX, with a colon before the key. "
                    "Several nodes look like fastqueue://n1;fastqueue://n2."
                )
            if parts.query:
                raise invalid('Remove "?" and what follows it from the URL. Settings such as ca_file belong in the transport options.')
            if parts.password:
                own.setdefault("api_key", unquote(parts.password))
            if parts.hostname:
                addresses.append(f"{SCHEMES[parts.scheme]}://{host}" + ("" if parts.port or parts.scheme == "fastqueues" else ":9080"))
            if prefix := parts.path.strip("/"):
                self._prefix = prefix + "."
        self._url_prefix = self._prefix
        self._prefix += str(options.get("global_keyprefix") or "")
        self._api = Api(Settings(addresses, cast(ClientOptions, own)))
        self.urls = {address.url for address in self._api.settings.addresses}
        if any(urlsplit(url.strip()).scheme == "fastqueues" for url in urls):
            _require_tls(self._api.settings)

    @property
    def api(self) -> Api:
        if _is_worker and not self._has_retry_timeout:
            self._api.settings.retry_timeout = _WORKER_RETRY_SECONDS
        return self._api

    @property
    def longest_name(self) -> int:
        """For a name in ASCII, after the prefix."""
        return _LONGEST_NAME - len(_escaped(self._prefix))

    def queue(self, name: str) -> Queue[str, str]:
        """Returns a queue for tasks or results."""
        if self._prefix != self._url_prefix and len(self._prefix + name) > _LONGEST_NAME:
            queue = self._named(self._url_prefix + name)
            _warn_once("global_keyprefix is ignored for %s, whose name would be too long.", queue.name)
            return queue
        return self.prefixed_queue(name)

    def prefixed_queue(self, name: str) -> Queue[str, str]:
        return self._named(self._prefix + name)

    def _named(self, name: str) -> Queue[str, str]:
        """Celery allows any name, such as "mail:high"."""
        return Queue(self.api, _escaped(name) if name.isascii() else self._beyond_ascii(name), None, None, text=True)

    def _beyond_ascii(self, name: str) -> str:
        """An existing queue with only "-" for such characters keeps its name, because it can hold tasks."""
        if name not in self._names:
            old = _NOT_ALLOWED.sub("-", name)
            try:
                Queue(self.api, old, None, None, text=True).details()
                self._names[name] = old
            except FastQueueError as error:
                if error.code not in ("queue_not_found", "forbidden"):
                    raise
                self._names[name] = _escaped(name)
        return self._names[name]

    def check(self) -> None:
        """Raises an error unless a node responds and accepts the key."""
        self._api.run(self._api.request("GET", "/v1/cluster", effect="none", deadline=time.monotonic() + _CONNECT_SECONDS))

    def close(self) -> None:
        self._api.close()


def _escaped(name: str) -> str:
    """A character that FastQueue does not allow becomes "-". Beyond ASCII, its number follows."""
    return _NOT_ALLOWED.sub(lambda found: "-" if found[0].isascii() else f"-{ord(found[0]):04x}", name)


def purge(queue: Queue[str, str]) -> int:
    """Deletes the ready and delayed messages, and returns their number. A purge in the API would delete dead letters, too."""
    api, known, deleted = queue._api, queue.details(), 0
    for state in ("delayed", "ready"):
        if not known["delayed"] and not known[state]:  # a delayed message can become ready in the meantime
            continue
        fields = {"Action": "DeleteMessage", "Filter": {"State": state}}
        id = api.run(api.request("POST", f"/v1/queue/{queue.name}", fields, effect="keyed", expect="TaskId"))["TaskId"]
        while True:
            tasks = api.run(api.request("GET", f"/v1/tasks?queue={queue.name}", effect="none", expect="tasks"))["tasks"]
            task: dict[str, Any] = next((task for task in tasks if task["id"] == id), {"status": "", "done": 0})
            if task["status"] != "running":
                break
            time.sleep(0.1)
        deleted += task["done"]
    return deleted


def create(queue: Queue[str, str], settings: QueueSettings) -> None:
    try:
        queue._api.run(queue._create(QueueSettings(max_length=_MAX_LENGTH) | settings, defaults=None))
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


def update(queue: Queue[str, str], read: dict[str, Any], fields: dict[str, Any]) -> bool:
    """Makes a change that depends on the details in `read`. Returns False if they are outdated, so that the caller reads them again."""
    condition = {"if_version": read["version"]} if "version" in read else {}
    try:
        queue._api.run(queue._api.request("PATCH", f"/v1/queues/{queue.name}", fields | condition))
    except FastQueueError as error:
        if error.code != "settings_changed":
            raise
        return False
    return True


def send(queue: Queue[str, str], entry: dict[str, Any], settings: QueueSettings) -> bool:
    """Returns False if the key of the message is taken."""
    return not store(queue, entry, settings).duplicate


def store(queue: Queue[str, str], entry: dict[str, Any], settings: QueueSettings) -> Sent:
    """Sends a message without a span, and creates its queue if it is missing."""
    try:
        return _send(queue, entry)
    except FastQueueError as error:
        if error.code != "queue_not_found":
            raise
    create(queue, settings)
    return _send(queue, entry)


def send_if_exists(queue: Queue[str, str], entry: dict[str, Any]) -> bool:
    try:
        _send(queue, entry)
    except FastQueueError as error:
        if error.code != "queue_not_found":
            raise
        return False
    return True


def _send(queue: Queue[str, str], entry: dict[str, Any]) -> Sent:
    try:
        (sent,) = queue._api.run(queue._send_batch([entry]))
        if isinstance(sent, FastQueueError):
            raise sent
        return sent
    except InvalidError as error:
        if not (other := _envelope.after_rejection(entry, error)):
            raise
    return _send(queue, other)
