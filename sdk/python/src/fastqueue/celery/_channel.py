"""A channel of kombu: its consumers, and the messages that Celery has not acknowledged."""

import concurrent.futures
import math
import re
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from kombu import Message
from kombu.utils import json

from .._calls import log
from .._client import Queue
from .._errors import FastQueueError, NotFoundError, UnavailableError
from .._message import seconds
from .._outcome import UNUSED, failure
from .._reason import describe
from . import _access, _cluster, _envelope, _revoked
from ._bus import Private, note_command
from ._consumer import Consumer, TaskMessage
from ._listener import Listener, join, take_unread
from ._order import Order
from ._routes import RoutingChannel

_CLOSE_SECONDS = 10  # for the last acknowledgements
_CAN_BEGIN_LATER = ("commands", "events")

Callback = Callable[[Any], None]


class Channel(RoutingChannel):
    do_restore = False

    def __init__(self, connection: Any, **options: Any) -> None:
        super().__init__(connection, **options)
        self._options = connection.client.transport_options
        self._prefetch = 0
        self._order = Order(self._options.get("queue_order_strategy", "round_robin"), connection.wake)
        self._subscribed: dict[str, tuple[Consumer, Callback, bool]] = {}  # by tag, with no_ack
        self._listeners: dict[str, tuple[Listener, Callback, Private]] = {}  # by tag
        self._postponed: set[str] = set()  # the tags of listeners that wait for the level of the cluster or a right
        self._stopped: list[Consumer] = []
        self._broadcasts: dict[str, Private] = {}  # by tag. Their tasks can run after a cancel
        self._held: dict[str, TaskMessage] = {}  # by delivery tag
        self._fetched: dict[str, Queue[str, str]] = {}  # where the messages of basic_get are from, by delivery tag
        self._calls: deque[Callable[[], None]] = deque()

    def basic_qos(self, prefetch_size: int = 0, prefetch_count: int = 0, apply_global: bool = False) -> None:
        self._prefetch = prefetch_count
        for consumer, _, _ in self._subscribed.values():
            consumer.set_prefetch(prefetch_count)
        self.connection.wake()

    def basic_consume(self, queue: str, no_ack: bool, callback: Callback, consumer_tag: str, **_: Any) -> None:
        own, private = self._queue(queue), self._bus.privates.get(queue)
        self.connection.listen()
        if private and private.refusal:
            if private.kind == "results":
                raise NotImplementedError(private.refusal)
            if private.kind in _CAN_BEGIN_LATER:
                self._listen_later(private, callback, consumer_tag, tried=[])
            return
        if private and private.kind != "tasks":
            self._listen(private, callback, consumer_tag)
            return
        if private:
            self._broadcasts[consumer_tag] = private
        else:
            _cluster.details(own, {}, _cluster.connect_deadline())
            self._store_bindings(queue)
        visibility = min(max(math.ceil(seconds("lease_time", self._options.get("lease_time", 30))), 2), 43_200)
        keeps_failed = self._options.get("keep_failed", True) and not private
        consumer = Consumer(own, self._prefetch, visibility, keeps_failed, self.connection.wake)
        self._subscribed[consumer_tag] = (consumer, callback, no_ack)
        self._order.add(consumer_tag, queue)

    def _listen(self, private: Private, callback: Callback, tag: str) -> None:
        shared = join(private.queue, self.connection.wake) if private.kind == "results" else None
        listener = shared or Listener(private.queue, private.create, self.connection.wake)
        self._listeners[tag] = (listener, callback, private)
        if private.kind == "commands":
            _revoked.follow(listener)

    def _listen_later(self, private: Private, callback: Callback, tag: str, tried: _access.Rights) -> None:
        def listen(rights: _access.Rights) -> None:
            if tag not in self._postponed:
                return
            self._postponed.remove(tag)
            earlier_refusal = private.refusal
            try:
                self._bus.try_to_create(private)
            except FastQueueError as error:  # Celery would return the messages of its running tasks
                log.warning("This process gets no %s yet, and will try again: %s", private.kind, error)
                self._listen_later(private, callback, tag, tried=[])
                return
            if not private.refusal:
                log.info("This process now gets %s.", private.kind)
                self._listen(private, callback, tag)
                return
            if private.refusal != earlier_refusal:
                log.warning("This process still gets no %s. %s", private.kind, private.refusal)
            self._listen_later(private, callback, tag, tried=rights)

        def on_change(rights: _access.Rights) -> None:
            self.call_soon(lambda: listen(rights))

        self._postponed.add(tag)
        _access.await_change(self._cluster.api.settings, tried, lambda: tag in self._postponed, on_change)

    def basic_cancel(self, consumer_tag: str) -> None:
        self._postponed.discard(consumer_tag)
        if entry := self._subscribed.pop(consumer_tag, None):
            self._order.remove(consumer_tag)
            entry[0].stop()
            self._stopped.append(entry[0])
        elif listening := self._listeners.pop(consumer_tag, None):
            listener, _, private = listening
            listener.leave(self.connection.wake)
            if private.kind != "results":  # rpc:// cancels to connect again, while results are on their way
                self._bus.delete(private)

    def basic_get(self, queue: str, no_ack: bool = False, **_: Any) -> Message | None:
        """The backend rpc:// reads states in this way, while the listener of an earlier `get` goes on."""
        if not (private := self._bus.privates.get(queue)):
            raise NotImplementedError("FastQueue pushes messages, so use a Consumer.")
        if private.refusal:
            raise NotImplementedError(private.refusal)
        if not (received := take_unread(private.queue)):
            if not (messages := _act(private.queue, Action="ReceiveMessage").get("Messages")):
                return None
            received = messages[0]
        self._fetched[received["ReceiptHandle"]] = private.queue
        if no_ack:
            self.basic_ack(received["ReceiptHandle"])
        return self._as_message(received)

    def _as_message(self, received: dict[str, Any]) -> Message:
        return Message(channel=self, delivery_tag=received["ReceiptHandle"], **_envelope.unwrap(json.loads(received["Body"])))

    def message_to_python(self, message: Message) -> Message:
        return message

    @property
    def is_full(self) -> bool:
        return 0 < self._prefetch <= len(self._held)

    def deliver_some(self) -> bool:
        """Gives Celery one message of each queue, while it has room. Returns False if there is nothing more to do."""
        has_tried = False
        for tag, (listener, callback, private) in list(self._listeners.items()):
            while received := listener.take():
                has_tried = True
                self._pass_on(received, callback, private)
                if private.kind != "commands":  # all revokes must come before the next task
                    break
            if listener.is_forbidden and private.kind in _CAN_BEGIN_LATER and tag in self._listeners:
                del self._listeners[tag]
                listener.leave(self.connection.wake)
                self._listen_later(private, callback, tag, tried=[])
        while self._calls:
            self._calls.popleft()()
        for tag in list(self._order.tags):
            if tag not in self._subscribed:
                continue
            consumer, callback, no_ack = self._subscribed[tag]
            self._check(tag, consumer)
            if self.is_full:
                continue
            if consumer.is_woken:
                has_tried, message = True, consumer.next_message(self)
                self._order.note_turn(tag, may_have_more=not message or 0 < self._prefetch <= len(self._held) + 1)
                if message:
                    self._deliver(message, callback, no_ack)
                if self._order.is_strict:
                    break
            elif self._order.waits_for(tag):
                break
        return has_tried

    def _check(self, tag: str, consumer: Consumer) -> None:
        try:
            if consumer.ended.done():
                consumer.ended.result()
        except NotFoundError as error:
            if tag in self._broadcasts:  # Celery then connects again, and declares it
                raise UnavailableError("The cluster has deleted the idle Broadcast queue of this worker.", code=error.code) from error
            raise

    def _pass_on(self, received: dict[str, Any], callback: Callback, private: Private) -> None:
        try:
            message = self._as_message(received)
        except Exception as error:
            log.warning("Message %s in %s is not from Celery: %s", received["MessageId"], private.queue.name, describe(error))
            return
        key = message.delivery_info.get("routing_key") or ""
        if private.filters and not any(re.match(pattern, key) for pattern in private.filters):
            return
        if private.kind == "commands":
            note_command()
        self.connection.delivered += 1
        callback(message)

    def catch_up_on_revokes(self) -> None:
        _revoked.catch_up(self._bus)

    def call_soon(self, call: Callable[[], None]) -> None:
        """Makes a call in the event loop, unless the channel closes first. Any thread can ask for it."""
        self._calls.append(call)
        if transport := self.connection:
            transport.wake()

    def _deliver(self, message: TaskMessage, callback: Callback, no_ack: bool) -> None:
        self._held[message.delivery_tag] = message
        self.connection.delivered += 1
        if no_ack:
            self.basic_ack(message.delivery_tag)
        try:
            self.catch_up_on_revokes()
            _revoked.recall(self._bus, message)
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
        elif queue := self._fetched.pop(delivery_tag, None):
            _act(queue, Action="DeleteMessage", ReceiptHandle=delivery_tag)

    def basic_reject(self, delivery_tag: str, requeue: bool = False) -> None:
        if message := self._held.pop(delivery_tag, None):
            message.consumer.finish(message.lease, message.after_reject(requeue))
            self._resume()
        elif queue := self._fetched.pop(delivery_tag, None):
            _act(queue, Action="ReturnMessage" if requeue else "DeleteMessage", ReceiptHandle=delivery_tag)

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
        for tag in [*self._subscribed, *self._listeners, *self._postponed]:
            self.basic_cancel(tag)
        self._calls.clear()
        unbegun = [message for message in list(self._held.values()) if message.deletion and not message.has_begun]
        self.basic_recover()
        stopped, self._stopped = self._stopped, []
        concurrent.futures.wait([consumer.ended for consumer in stopped], _CLOSE_SECONDS)
        gone = [private.queue.name for private in self._broadcasts.values()]
        while self._broadcasts:
            self._bus.delete(self._broadcasts.popitem()[1])
        for message in unbegun:
            if message.lease.job.queue in gone:
                continue
            if message.deletion and message.deletion.done() and message.deletion.result() and not message.has_begun:
                message.consumer.restore(message)
        super().close()


def _act(queue: Queue[str, str], **fields: str) -> dict[str, Any]:
    with suppress(NotFoundError):
        response: dict[str, Any] = queue._api.run(queue._api.request("POST", f"/v1/queue/{queue.name}", fields))
        return response
    return {}
