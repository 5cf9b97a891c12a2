"""Takes commands, replies and events from a private queue. They are no jobs, so a job that runs alone does not hold them up."""

import asyncio
import json
import math
import os
import threading
from collections import OrderedDict
from collections.abc import Callable
from typing import Any
from weakref import WeakMethod, WeakValueDictionary

from .. import _clock as time
from .._client import Queue
from .._engine._gevent import start_real_thread
from .._errors import FastQueueError
from .._net._calls import Api, Call, log
from .._net._stream import Stream, Write
from .._worker_name import worker_name
from ._bus import note_contact

_BUFFER = 200  # messages
_LEASE = 30  # seconds, like the following
_HEARTBEAT = 20
_STEP = 0.5
_STOP_TIME = 3
_PAUSE = 1.5  # a longer time between two steps

Wake = Callable[[], None]  # a method of a transport

_listeners: WeakValueDictionary[object, Listener] = WeakValueDictionary()


def _key(queue: Queue[str, str]) -> object:
    return os.getpid(), queue.name, *queue._api.settings.addresses


def join(queue: Queue[str, str], wake_loop: Wake) -> Listener | None:
    """Shares the listener that this process already has for a queue.

    rpc:// names its queue by the ID of a thread, which later threads reuse, and it never cancels its consumer.
    A listener for each consumer would lease results that only another one waits for.
    """
    listener = _listeners.get(_key(queue))
    return listener if listener and listener._add(wake_loop) else None


def take_unread(queue: Queue[str, str]) -> dict[str, Any] | None:
    """Returns a leased message that a listener of this process has not passed on."""
    listener = _listeners.get(_key(queue))
    return listener._oldest() if listener else None


class Listener:
    """A subscriber with a stream and a thread of its own. A message is deleted when Celery takes it."""

    def __init__(self, queue: Queue[str, str], create: Callable[[Api], Call[None]], wake_loop: Wake) -> None:
        self._name = f'"QueueName":"{queue.name}"'
        worker = json.dumps(worker_name())
        self.subscription = f'{self._name},"Worker":{worker},"Slots":{_BUFFER},"VisibilityTimeout":{_LEASE}'
        self.wants_jobs = True
        self.is_forbidden = False
        self._queue = queue
        self._create = create
        self._wakes = [WeakMethod(wake_loop)]  # weak, because nothing closes the connection of a thread that has ended
        self._lock = threading.Lock()  # for changes of that list
        self._messages: OrderedDict[str, dict[str, Any]] = OrderedDict()  # by ID, because a lease can expire in here
        self._open: set[Write] = set()
        self._stream: Stream | None = None
        self._is_missing = False
        self._error: Exception | None = None
        self._stopped = math.inf
        self._stepped = time.monotonic()
        self._attentive_since = math.inf
        _listeners[_key(queue)] = self
        start_real_thread(lambda: asyncio.run(self._serve()), "fastqueue-listener")

    def attentive_since(self) -> float:
        """Returns since when it has been subscribed and has run without a pause, or inf."""
        return self._attentive_since if time.monotonic() - self._stepped < _PAUSE else math.inf

    def take(self) -> dict[str, Any] | None:
        if self._error:
            raise self._error
        if not (message := self._oldest()):
            return None
        self._settle("DeleteMessage", message)
        return message

    def leave(self, wake_loop: Wake | None) -> None:
        """Returns at once. After the last transport, it stops and returns the messages that Celery has not taken."""
        with self._lock:
            self._wakes = [wake for wake in self._wakes if wake() not in (None, wake_loop)]
            if self._wakes:
                return
        self._stopped, self.wants_jobs = time.monotonic(), False
        self._return_all()
        if self._stream:
            self._stream.wake()

    def room(self) -> tuple[int, int]:
        return _BUFFER - len(self._messages), 0

    def deliver(self, messages: list[dict[str, Any]], leased: float, max_attempts: int = 0) -> bool:
        self._messages.update((message["MessageId"], message) for message in messages)
        if self._stopped < math.inf:
            self._return_all()
        self._wake_loops()
        return True

    def fail(self, error: FastQueueError) -> None:
        self.wants_jobs = False
        self._is_missing = error.code == "queue_not_found"
        if not self._is_missing:
            log.warning("This process gets no more messages from %s: %s", self._queue.name, error)
            self.is_forbidden = error.code == "forbidden"
            self._wake_loops()

    def _add(self, wake_loop: Wake) -> bool:
        with self._lock:
            if is_working := bool(self._wakes) and not self._error and (self.wants_jobs or self._is_missing):
                self._wakes = [*self._wakes, WeakMethod(wake_loop)]
        return is_working

    def _wake_loops(self) -> None:
        for wake in self._wakes:
            if wake_loop := wake():
                wake_loop()

    def _oldest(self) -> dict[str, Any] | None:
        try:
            return self._messages.popitem(last=False)[1]
        except KeyError:
            return None

    def _return_all(self) -> None:
        while message := self._oldest():
            self._settle("ReturnMessage", message)

    def _settle(self, action: str, message: dict[str, Any]) -> None:
        assert self._stream is not None
        fields = f'{self._name},"ReceiptHandle":"{message["ReceiptHandle"]}"'
        write: Write = Write(action, fields, time.monotonic() + _LEASE, lambda _: self._open.discard(write))
        self._open.add(write)
        self._stream.write(write)

    async def _serve(self) -> None:
        time.unfreeze_loop()
        self._stream = stream = Stream(self._queue._api.settings)
        stream.add(self, _LEASE)
        connection, beaten = asyncio.create_task(stream.run()), time.monotonic()
        while not (await asyncio.wait([connection], timeout=_STEP))[0]:
            if not all(wake() for wake in self._wakes):
                self.leave(None)
            now = time.monotonic()
            self._attentive_since = min(self.attentive_since(), now) if stream.is_subscribed() else math.inf
            if self._attentive_since == now:  # it has just subscribed
                note_contact()
            self._stepped = now
            stream.check(now)
            if now >= self._stopped:
                if now > self._stopped + _STOP_TIME or not (self._open or stream.is_subscribed()):
                    return
            elif self._is_missing:
                await self._create_again(stream)
            elif now - beaten >= _HEARTBEAT:
                beaten = now
                stream.heartbeat(f'{self._name},"ReceiptHandles":[]', lambda _: None)
        if isinstance(error := connection.exception(), Exception):
            self._error = error
            self._wake_loops()

    async def _create_again(self, stream: Stream) -> None:
        """The cluster deletes the queue of a process that was frozen or cut off for too long."""
        api = Api(self._queue._api.settings)
        try:
            await api.run_async(self._create(api))
        except FastQueueError as error:
            log.warning("The queue %s is gone, and cannot be created yet: %s", self._queue.name, error)
            await asyncio.sleep(_HEARTBEAT)
        else:
            self._is_missing, self.wants_jobs = False, self._stopped == math.inf
            stream.wake()
        finally:
            await api.close_async()
