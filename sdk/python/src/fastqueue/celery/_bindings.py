"""The bindings of direct and topic exchanges. Consumers store them, so a producer needs only an exchange and a routing key."""

import hashlib
import json
import math
from contextlib import suppress
from typing import NamedTuple

from .. import _clock as time
from .._errors import FastQueueError, NotFoundError
from .._message import entry
from . import _cluster, _room
from ._bus import Bus, warn_once
from ._envelope import LONGEST_DELAY

_QUEUE = "_bindings"
_TRUST_SECONDS = 1
_FORBIDDEN_SECONDS = 300


class Binding(NamedTuple):
    exchange: str
    type: str
    routing_key: str
    queue: str

    @property
    def key(self) -> str:
        """A process that removes a binding may not know the type of its exchange."""
        return hashlib.sha256(json.dumps([self.exchange, self.routing_key, self.queue]).encode()).hexdigest()


class Bindings:
    """Each binding is a message, which is delayed so that it does not count as a ready job."""

    def __init__(self, bus: Bus) -> None:
        self._bus = bus
        self._known: dict[str, tuple[float, list[Binding]]] = {}  # by exchange, with the time until which they apply
        self._forbidden_until = -math.inf

    def add(self, binding: Binding) -> None:
        body, attributes = json.dumps(binding._asdict()), {"exchange": binding.exchange}
        fields = entry(body, {"key": binding.key, "if_exists": "replace", "delay": LONGEST_DELAY, "attributes": attributes})

        def store() -> None:
            queue = self._bus.queue(_QUEUE)
            _room.send_now(queue, lambda more: _cluster.send(queue, fields | more, {"deduplication_window": 0}))
            self.forget()

        self._bus.postponed.do_or_add(binding.key, lambda: self._bus.attempt(store))

    def remove(self, binding: Binding) -> None:
        self._bus.postponed.cancel(binding.key)
        queue, fields = self._bus.queue(_QUEUE), {"Action": "DeleteMessage", "MessageDeduplicationId": binding.key}
        with suppress(NotFoundError):
            self._bus.attempt(lambda: queue._api.run(queue._api.request("POST", f"/v1/queue/{queue.name}", fields)))
        self.forget()

    def forget(self) -> None:
        self._known.clear()
        self._forbidden_until = -math.inf

    def of(self, exchange: str) -> list[Binding]:
        until, bindings = self._known.get(exchange, (-math.inf, []))
        if (now := time.monotonic()) > max(until, self._forbidden_until):
            try:
                bindings = [Binding(**fields) for fields in self._bus.read(_QUEUE, Attributes={"exchange": exchange})]
                self._known[exchange] = (now + _TRUST_SECONDS, bindings)
            except FastQueueError as error:
                if error.code != "forbidden":
                    raise
                self._forbidden_until = now + _FORBIDDEN_SECONDS
                right = f"receive {self._bus.queue(_QUEUE).name}"
                warn_once(f'Exchanges route only by the task_queues of this process. The API key needs the right "{right}".')
        return bindings
