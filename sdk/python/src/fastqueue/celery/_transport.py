"""The transport for kombu. It passes the messages from the threads of the streams to Celery's event loop."""

import math
import selectors
import socket
import sys
import traceback
import weakref
from contextlib import suppress
from functools import cached_property
from typing import Any

from kombu.transport import virtual

from .. import _clock as time
from .._errors import UnavailableError
from . import _cluster
from ._bindings import Bindings
from ._bus import Bus
from ._channel import Channel

_FULL_SECONDS = 0.01
_MESSAGES_AT_ONCE = 100  # then the event loop gets a turn
_OWN_OPTIONS = {"lease_time", "redis_priorities", "keep_failed", "queue_order_strategy", "message_groups", "sqs_workers"}
_KOMBU_OPTIONS = {"max_retries", "interval_start", "interval_step", "interval_max", "connect_retries_timeout", "errback", "callback"}


class Transport(virtual.Transport):
    Channel = Channel
    can_parse_url = True
    driver_type = driver_name = "fastqueue"
    implements = virtual.Transport.implements.extend(asynchronous=True, exchange_type=frozenset(["direct", "topic", "fanout"]))
    connection_errors = (*virtual.Transport.connection_errors, UnavailableError)

    def __init__(self, client: Any, **options: Any) -> None:
        client.transport_options = _cluster.typed_options(client.transport_options)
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

    @cached_property
    def bus(self) -> Bus:
        return Bus(self.cluster, self.wake)

    @cached_property
    def bindings(self) -> Bindings:
        return Bindings(self.bus)

    def establish_connection(self) -> Any:
        """Only ensure_connection asks a node. A send has its own retries, and those of kombu would multiply them."""
        _cluster.warn_of_options(self.client.transport_options, _OWN_OPTIONS | _KOMBU_OPTIONS)
        if self.client.ssl:
            _cluster.warn_of_ssl()
        if any(frame.f_code.co_name == "ensure_connection" for frame, _ in traceback.walk_stack(sys._getframe())):
            self.cluster.check()
        return super().establish_connection()

    def listen(self) -> socket.socket:
        if self._bell is None:
            self._bell = socket.socketpair()
            for end in self._bell:
                end.setblocking(False)
                weakref.finalize(self, end.close).atexit = False  # rpc:// does not close its connections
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
        has_tried: bool = sum(channel.deliver_some() for channel in list(self.channels)) > 0
        self.bus.postponed.run_in_loop()
        return has_tried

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
            self.bus.postponed.clear()
            self._cluster.close()
