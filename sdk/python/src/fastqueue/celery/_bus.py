"""Topics for broadcasts, and temporary queues for the commands, replies and events of one process.

All their names begin with celery.bus, so one right covers them.
"""

import hashlib
import json
import math
import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Literal

from celery.events.event import EVENT_EXCHANGE_NAME

from .. import _clock as time
from .._client import Queue
from .._errors import FastQueueError, NotFoundError, is_temporary
from .._net._calls import Api, Call, log
from . import _cluster, _room
from ._postponed import Postponed

Kind = Literal["commands", "replies", "events", "results", "tasks"]

IDLE_SECONDS = 60
LONGEST_IDLE = 7 * 86400

_START = "celery.bus."
_MAX_LENGTH = 100_000  # then a listener that has stopped reading misses messages
_TRUST_SECONDS = 5  # kombu declares a private queue before every use
_LOOK_SECONDS = 10  # between two looks for the listeners of events
_BRIEF_SECONDS = 2  # for requests that nobody needs, and that would hold up the event loop

_has_warned = False
_commanded = _contacted = -math.inf


def note_command() -> None:
    """A listener of events announces itself with a command, so workers look for listeners again."""
    global _commanded
    _commanded = time.monotonic()


def note_contact() -> None:
    """Learns that the cluster has responded to this process, so events need not wait any longer for the end of an outage."""
    global _contacted
    _contacted = time.monotonic()


def warn_once(text: str) -> None:
    """A process has one warning for all that its key does not allow."""
    global _has_warned
    if not _has_warned:
        _has_warned = True
        log.warning("%s", text)


@dataclass
class Private:
    """A temporary queue, which this process reads."""

    queue: Queue[str, str]
    kind: Kind
    idle: int
    topics: set[str] = field(default_factory=set)
    filters: set[str] = field(default_factory=set)  # regular expressions for routing keys; none: all
    refusal: str = ""  # why it does not exist
    declared: float = -math.inf
    owner: int = field(default_factory=os.getpid)

    def create(self, api: Api, deadline: float = math.inf) -> Call[None]:
        fields = {"delete_when_idle": self.idle, "topics": sorted(self.topics), "max_length": _MAX_LENGTH}
        try:
            yield from create(api, self.queue.name, fields, deadline)
        except FastQueueError as error:
            if error.code != "queue_not_found":
                raise
            for topic in self.topics:
                yield from create(api, topic, {"topic": True}, deadline)
            yield from create(api, self.queue.name, fields, deadline)


def create(api: Api, name: str, fields: dict[str, Any], deadline: float = math.inf) -> Call[None]:
    try:
        yield from api.request("POST", "/v1/queues", {"name": name, **fields}, expect="name", deadline=deadline)
    except FastQueueError as error:
        if error.code != "queue_exists":
            raise


def _if_exists(queue: Queue[str, str], entry: dict[str, Any]) -> _room.Send[bool]:
    return lambda more: _cluster.send_if_exists(queue, entry | more)


class Bus:
    """It belongs to one connection of kombu."""

    def __init__(self, cluster: _cluster.Cluster, wake_loop: Callable[[], None]) -> None:
        self.postponed = Postponed(cluster.api, wake_loop)
        self.privates: dict[str, Private] = {}  # by their names in kombu
        self._cluster = cluster
        self._looked = -math.inf
        self._is_heard = False
        self._outage: tuple[float, float] | None = None  # when the first and the latest event have failed

    def queue(self, name: str) -> Queue[str, str]:
        room = self._cluster.longest_name - len(_START)
        if len(name) > room or not name.isascii():
            digest = hashlib.sha256(name.encode(errors="surrogatepass")).hexdigest()[:16]
            name = name.encode("ascii", "replace").decode()[: max(room - len(digest), 0)] + digest
        return self._cluster.prefixed_queue(_START + name)

    def topic(self, exchange: str) -> Queue[str, str]:
        """The topic of events stays, so it is not named like the queues of its listeners, which a check for leftovers looks for."""
        return self.queue("_events" if exchange == EVENT_EXCHANGE_NAME else exchange)

    def declare(self, name: str, kind: Kind, exchange: str = "", idle: int = IDLE_SECONDS) -> Private:
        """Creates a private queue. Workers with the same host name must each get all commands, so they get different queues."""
        if not (private := self.privates.get(name)):
            own = f"{name}.{os.urandom(4).hex()}" if kind == "commands" else name
            private = self.privates[name] = Private(self.queue(own), kind, idle)
        topics = {self.topic(exchange).name} - private.topics if exchange else set()
        if topics or time.monotonic() - private.declared > _TRUST_SECONDS:
            has_existed = bool(private.topics)
            private.topics |= topics
            self.try_to_create(private)
            if topics and has_existed and not private.refusal:
                self.subscribe(private.queue, exchange)
        return private

    def try_to_create(self, private: Private) -> None:
        api = private.queue._api
        create = partial(self.attempt, lambda: api.run(private.create(api, _cluster.connect_deadline())))
        can_wait = private.kind in ("commands", "tasks", "events")
        private.refusal = self.postponed.attempt_at_limit(create) if can_wait else create()
        private.declared = time.monotonic()

    def delete(self, private: Private) -> None:
        """If it fails, the cluster deletes the queue later."""
        self.postponed.cancel(private.queue.name)
        exists, private.declared = private.declared > -math.inf and not private.refusal, -math.inf
        if exists and private.owner == os.getpid():
            api, deadline = private.queue._api, time.monotonic() + _BRIEF_SECONDS
            with suppress(FastQueueError):
                api.run(api.request("DELETE", f"/v1/queues/{private.queue.name}", deadline=deadline))

    def subscribe(self, queue: Queue[str, str], exchange: str) -> None:
        """Binds a queue to a fanout exchange."""
        api, topic = queue._api, self.topic(exchange).name

        def add() -> None:
            while True:
                details = _cluster.details(queue, {}, _cluster.connect_deadline())
                topics = details.get("topics") or []
                if topic in topics:
                    return
                api.run(create(api, topic, {"topic": True}))
                if _cluster.update(queue, details, {"topics": [*topics, topic]}):
                    return

        self.postponed.do_or_add(queue.name, lambda: self.attempt(add), exchange)

    def attempt(self, action: Callable[[], object]) -> str:
        """Does something that needs rights. Returns why it cannot be done, or ""."""
        try:
            action()
        except FastQueueError as error:
            if error.code != "forbidden":
                raise
            return self._explain()
        return ""

    def _explain(self) -> str:
        advice = f'The API key needs the right "manage {self.queue("").name}*".'
        text = f"Celery's remote control, events, Broadcast queues and rpc:// do not work. {advice}"
        warn_once(f"{text} Tasks work as usual, and exchanges route by the task_queues of each producer.")
        return text

    def read(self, name: str, deadline: Callable[[], float] = lambda: math.inf, **conditions: object) -> Iterator[Any]:
        """Yields the JSON of the messages in a queue that serves as a list."""
        queue = self.queue(name)
        fields: dict[str, Any] = {"Action": "PeekMessage", "Filter": {"State": "any", **conditions}, "MaxNumberOfMessages": 100}
        with suppress(NotFoundError):
            while True:
                peek = queue._api.request("POST", f"/v1/queue/{queue.name}", fields, effect="none", deadline=deadline())
                page = queue._api.run(peek)
                yield from (json.loads(message["Body"]) for message in page["Messages"])
                if "Next" not in page:
                    return
                fields["After"] = page["Next"]

    def broadcast(self, exchange: str, entry: dict[str, Any], is_command: bool) -> None:
        topic = self.topic(exchange)

        def send() -> None:
            self.postponed.run_before_send()
            publish = _if_exists(topic, entry)
            exists = _room.send_now(topic, publish) if is_command else _room.send_or_wait(topic, publish, _room.is_sent_by_celery)
            if not exists:  # nobody listens. The attempt shows whether anybody could
                topic._api.run(create(topic._api, topic.name, {"topic": True}))

        if refusal := self.attempt(send):
            self.postponed.note_refused_send()
            raise NotImplementedError(refusal)

    def reply(self, name: str, entry: dict[str, Any]) -> None:
        """Sends to the private queue of another process, which may have ended."""
        queue = self.queue(name)
        self.attempt(lambda: _room.send_now(queue, _if_exists(queue, entry)))

    def send_result(self, name: str, entry: dict[str, Any]) -> None:
        """Is like reply, for rpc://. It waits for room, but not for a process that has stopped reading."""
        queue = self.queue(name)
        self.attempt(lambda: _room.send_or_wait(queue, _if_exists(queue, entry), _room.is_shared_limit))

    def send_event(self, exchange: str, entry: dict[str, Any], is_heartbeat: bool) -> None:
        """Events without a listener cost no write. In an outage, they are dropped, because the worker would wait for them.

        Without a sign that the outage is over, the next attempt waits for as long as the outage has lasted, up to 10 seconds.
        """
        topic, now = self.topic(exchange), time.monotonic()
        first, latest = self._outage or (now, -math.inf)
        if max(_contacted, _commanded) < latest and now < latest + min(latest - first, _LOOK_SECONDS):
            return
        self._outage = None
        api, deadline = topic._api, now + _BRIEF_SECONDS
        try:
            is_old = now - self._looked > (_LOOK_SECONDS if is_heartbeat or self._is_heard else 1)
            if is_old or (_commanded > self._looked and not self._is_heard):
                self._looked, self._is_heard = now, False
                details = api.run(api.request("GET", f"/v1/queues/{topic.name}", effect="none", deadline=deadline))
                self._is_heard = bool(details.get("subscribers"))
            if self._is_heard:
                fields = {"Action": "SendMessage", **entry}
                api.run(api.request("POST", f"/v1/queue/{topic.name}", fields, effect="keyed", deadline=deadline))
        except FastQueueError as error:
            if error.code == "forbidden":
                self._explain()
            elif error.code != "queue_not_found":
                log.info("An event was not sent: %s", error)
            if is_temporary(error):
                self._outage, self._looked = (first, time.monotonic()), -math.inf
            elif error.status not in (400, 404, 413):
                self._looked, self._is_heard = time.monotonic() + _LOOK_SECONDS, False
