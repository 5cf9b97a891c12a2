"""The transport for kombu. Exchanges and bindings exist only in the process, as in kombu's other virtual transports."""

import concurrent.futures
import math
import selectors
import socket
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from kombu.exceptions import OperationalError
from kombu.transport import virtual

from .. import _clock as time
from .._calls import log
from .._errors import FastQueueError, NotFoundError, QueueFullError, UnavailableError, invalid
from .._message import seconds
from .._outcome import UNUSED, failure
from .._reason import describe
from . import _cluster, _envelope
from ._consumer import Consumer, TaskMessage

_CONNECT_SECONDS = 3  # then Celery logs the error, looks for a signal to stop, and tries again
_CLOSE_SECONDS = 10  # for the last acknowledgements
_FULL_SECONDS = 0.01
_MESSAGES_AT_ONCE = 100  # then the event loop gets a turn


class Channel(virtual.Channel):
    connection: "Transport"
    do_restore = False

    def __init__(self, connection: "Transport", **options: Any) -> None:
        super().__init__(connection, **options)
        self._cluster = connection.cluster
        self._options = connection.client.transport_options
        self._prefetch = 0
        self._subscribed: dict[str, tuple[Consumer, Callable[[TaskMessage], None], bool]] = {}  # by tag, with callback and no_ack
        self._stopped: list[Consumer] = []
        self._held: dict[str, TaskMessage] = {}  # by delivery tag
        self._calls: deque[Callable[[], None]] = deque()

    def queue_declare(self, queue: str | None = None, passive: bool = False, **options: Any) -> Any:
        """A queue is created by its first message or worker."""
        return super().queue_declare(queue, passive, **options) if passive else virtual.base.queue_declare_ok_t(queue, 0, 0)

    def _has_queue(self, queue: str, **_: Any) -> bool:
        with suppress(NotFoundError):
            return bool(self._cluster.queue(queue).details())
        return False

    def _size(self, queue: str) -> int:
        with suppress(NotFoundError):
            details = self._cluster.queue(queue).details()
            return int(details["ready"] + details["delayed"])
        return 0

    def _purge(self, queue: str) -> int:
        size, own = self._size(queue), self._cluster.queue(queue)
        with suppress(NotFoundError):
            own._api.run(own._api.request("POST", f"/v1/queues/{own.name}/purge"))
        return size

    def _delete(self, queue: str, *_: Any, **__: Any) -> None:
        self._cluster.queue(queue).delete()

    def basic_publish(self, message: dict[str, Any], exchange: str, routing_key: str, **_: Any) -> None:
        message["properties"]["delivery_info"].update(exchange=exchange, routing_key=routing_key)
        if exchange and self.typeof(exchange).type == "fanout":
            raise NotImplementedError("FastQueue has no broadcasts, so Celery's remote control (revoke, inspect) does not work with it.")
        queues = self._lookup(exchange, routing_key)
        if not queues and "task" in message["headers"]:
            raise invalid(f'No queue in task_queues has the exchange "{exchange}" and the routing key "{routing_key}".')
        for queue in queues:
            self._put(queue, message)

    def _put(self, queue: str, message: dict[str, Any], **_: Any) -> None:
        envelope, priority = _envelope.wrap(message), self._get_message_priority(message)
        entry = _envelope.to_entry(envelope, -priority if self._options.get("redis_priorities") else priority, _envelope.delay_of(envelope))
        try:
            _cluster.send(self._cluster.queue(queue), entry, {})
        except (UnavailableError, QueueFullError) as error:  # applications expect this class. A retry by kombu could store a task twice
            raise OperationalError(str(error)) from error

    def basic_qos(self, prefetch_size: int = 0, prefetch_count: int = 0, apply_global: bool = False) -> None:
        self._prefetch = prefetch_count
        for consumer, _, _ in self._subscribed.values():
            consumer.set_prefetch(prefetch_count)
        self.connection.wake()

    def basic_consume(self, queue: str, no_ack: bool, callback: Callable[[TaskMessage], None], consumer_tag: str, **_: Any) -> None:
        own = self._cluster.queue(queue)
        _cluster.details(own, {}, time.monotonic() + _CONNECT_SECONDS)
        visibility = min(max(math.ceil(seconds("lease_time", self._options.get("lease_time", 30))), 2), 43_200)
        self.connection.listen()
        consumer = Consumer(own, self._prefetch, visibility, self._options.get("keep_failed", True), self.connection.wake)
        self._subscribed[consumer_tag] = (consumer, callback, no_ack)

    def basic_cancel(self, consumer_tag: str) -> None:
        if entry := self._subscribed.pop(consumer_tag, None):
            entry[0].stop()
            self._stopped.append(entry[0])

    def basic_get(self, queue: str, no_ack: bool = False, **_: Any) -> None:
        raise NotImplementedError("FastQueue pushes messages, so use a Consumer.")

    def message_to_python(self, message: TaskMessage) -> TaskMessage:
        return message

    @property
    def is_full(self) -> bool:
        return 0 < self._prefetch <= len(self._held)

    def deliver_some(self) -> bool:
        """Gives Celery one message of each queue, while it has room. Returns False if there is nothing more to do."""
        has_tried = False
        while self._calls:
            self._calls.popleft()()
        for tag, (consumer, callback, no_ack) in list(self._subscribed.items()):
            if consumer.ended.done():
                consumer.ended.result()
            if not consumer.is_woken or self.is_full or tag not in self._subscribed:
                continue
            has_tried = True
            self._subscribed[tag] = self._subscribed.pop(tag)  # the other queues come first next time
            if message := consumer.next_message(self):
                self._deliver(message, callback, no_ack)
        return has_tried

    def call_soon(self, call: Callable[[], None]) -> None:
        """Makes a call in the event loop, unless the channel closes first. Any thread can ask for it."""
        self._calls.append(call)
        if transport := self.connection:
            transport.wake()

    def _deliver(self, message: TaskMessage, callback: Callable[[TaskMessage], None], no_ack: bool) -> None:
        self._held[message.delivery_tag] = message
        self.connection.delivered += 1
        if no_ack:
            self.basic_ack(message.delivery_tag)
        try:
            callback(message)
            if not message.is_watched and message.delivery_tag in self._held:
                message.claim(deletes=False)
        except FastQueueError:
            raise
        except Exception as error:  # such as a missing header. It would end one worker after the other
            log.exception("Message %s is dead, because Celery cannot take it", message.lease.job.id)
            if self._held.pop(message.delivery_tag, None):
                message.consumer.finish(message.lease, failure(f"invalid_payload: {describe(error)}", Dead=True))

    def basic_ack(self, delivery_tag: str, multiple: bool = False) -> None:
        if message := self._held.pop(delivery_tag, None):
            message.consumer.finish(message.lease, message.after_ack())
            self._resume()

    def basic_reject(self, delivery_tag: str, requeue: bool = False) -> None:
        if message := self._held.pop(delivery_tag, None):
            message.consumer.finish(message.lease, message.after_reject(requeue))
            self._resume()

    def forget(self, message: TaskMessage) -> None:
        """Makes room for another message, after a claim has failed."""
        self._held.pop(message.delivery_tag, None)
        self._resume()

    def _resume(self) -> None:
        if any(consumer.is_woken for consumer, _, _ in list(self._subscribed.values())):
            self.connection.wake()

    def basic_recover(self, requeue: bool = False) -> None:
        while self._held:
            message = self._held.popitem()[1]
            message.consumer.finish(message.lease, UNUSED)

    def close(self) -> None:
        """Returns the messages that Celery has not acknowledged."""
        for tag in list(self._subscribed):
            self.basic_cancel(tag)
        self._calls.clear()
        unbegun = [message for message in list(self._held.values()) if message.deletion and not message.has_begun]
        self.basic_recover()
        stopped, self._stopped = self._stopped, []
        concurrent.futures.wait([consumer.ended for consumer in stopped], _CLOSE_SECONDS)
        for message in unbegun:
            if message.deletion and message.deletion.done() and message.deletion.result() and not message.has_begun:
                message.consumer.restore(message)
        super().close()


class Transport(virtual.Transport):
    Channel = Channel
    can_parse_url = True
    driver_type = driver_name = "fastqueue"
    implements = virtual.Transport.implements.extend(asynchronous=True)
    connection_errors = (*virtual.Transport.connection_errors, UnavailableError)

    def __init__(self, client: Any, **options: Any) -> None:
        super().__init__(client, **options)
        self.delivered = 0
        self._cluster: _cluster.Cluster | None = None
        self._bell: tuple[socket.socket, socket.socket] | None = None  # the threads of the streams wake the event loop with it
        self._is_woken = False
        self._hub: Any = None

    @property
    def cluster(self) -> _cluster.Cluster:
        """Kombu also makes transports only to ask what they can do."""
        if self._cluster is None:
            self._cluster = _cluster.Cluster(self.client.alt or [self.client.hostname], self.client.transport_options)
        return self._cluster

    def listen(self) -> socket.socket:
        if self._bell is None:
            self._bell = socket.socketpair()
            for end in self._bell:
                end.setblocking(False)
        return self._bell[0]

    def wake(self) -> None:
        """Any thread can call it."""
        if not self._is_woken and (bell := self._bell):
            self._is_woken = True
            with suppress(OSError):  # it is full or closed
                bell[1].send(b".")

    def register_with_event_loop(self, connection: object, loop: Any) -> None:
        self._hub = loop
        loop.add_reader(self.listen(), self._on_wake)

    def _on_wake(self, most: int = _MESSAGES_AT_ONCE) -> None:
        with suppress(BlockingIOError):
            self.listen().recv(4096)
        self._is_woken, before = True, self.delivered  # wakes need no system call meanwhile
        try:
            while self.delivered - before < most and self._deliver_some():
                pass
        finally:
            self._is_woken = False
        if self.delivered - before >= most or self._deliver_some():  # a wake may have come just before
            self.wake()

    def _deliver_some(self) -> bool:
        return sum(channel.deliver_some() for channel in list(self.channels)) > 0

    def drain_events(self, connection: object, timeout: float | None = None) -> None:
        """Waits for a message, for callers without Celery's event loop."""
        before, deadline = self.delivered, math.inf if timeout is None else time.monotonic() + timeout
        with selectors.DefaultSelector() as selector:
            selector.register(self.listen(), selectors.EVENT_READ)
            while True:
                self._on_wake(most=1)
                if self.delivered > before:
                    return
                if (left := deadline - time.monotonic()) <= 0:
                    raise TimeoutError
                if any(channel.is_full for channel in self.channels):  # with gevent, Celery acknowledges only between two calls
                    selector.select(min(left, _FULL_SECONDS))
                    return
                selector.select(min(left, 60))

    def close_connection(self, connection: object) -> None:
        super().close_connection(connection)
        bell, self._bell = self._bell, None
        if bell and self._hub:
            self._hub.remove(bell[0])
        for end in bell or ():
            end.close()
        self._is_woken, self._hub = False, None
        if self._cluster:
            self._cluster.close()
