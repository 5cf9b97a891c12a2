"""Chooses the node of a stream."""

import asyncio
import json
import os
from typing import NamedTuple

from websockets.exceptions import ConnectionClosed

from .._errors import AuthError, FastQueueError, is_temporary
from .._settings import Address, Settings
from ._connect import end_of_stream, open_stream
from ._link_clock import Moment
from ._race import STEP
from ._socket import Connection

_EXTRA_ATTEMPTS = 3  # a load balancer can choose a silent node again


class Dialed(NamedTuple):
    socket: Connection
    address: Address
    authorization: str
    asked: Moment
    time: int  # of the first frame


def discard(attempt: asyncio.Task[Dialed]) -> None:
    """Ends an attempt to connect, or its connection."""
    if not attempt.cancel() and not attempt.cancelled() and not attempt.exception():
        attempt.result().socket.transport.abort()


class Dialer:
    def __init__(self, settings: Settings, features: str) -> None:
        self.has_response = False  # of a node or a proxy
        self._settings = settings
        self._features = features
        self._session = os.urandom(16).hex()
        self._node = 0  # the one after that of the latest connection

    async def dial(self, step: float | None) -> Dialed:
        """Tries each node. After a moment without a result, it begins at the next one alongside, and later after each step."""
        addresses = self._settings.addresses
        attempts: dict[asyncio.Task[Dialed], int] = {}
        ended: set[asyncio.Task[Dialed]] = set()
        errors: list[FastQueueError] = []
        try:
            while attempts or len(errors) < len(addresses):
                begun = len(attempts) + len(errors)
                if begun < len(addresses) + (0 if ended else _EXTRA_ATTEMPTS):
                    node = (self._node + begun) % len(addresses)
                    attempts[asyncio.create_task(self._attempt(addresses[node]))] = node
                timeout = min(step or STEP, STEP) if begun + 1 < len(addresses) else step
                ended, _ = await asyncio.wait(attempts, timeout=timeout, return_when="FIRST_COMPLETED")
                for attempt in ended:
                    node = attempts.pop(attempt)
                    try:
                        dialed = attempt.result()
                    except AuthError:
                        raise
                    except FastQueueError as error:
                        errors.append(error)
                        self.has_response |= error.status > 0
                    else:
                        self._node = node + 1
                        return dialed
        finally:
            for attempt in attempts:
                discard(attempt)
        raise max(errors, key=lambda error: (is_temporary(error), error.status))

    async def search(self, step: float) -> Dialed:
        """Dials until it succeeds."""
        while True:
            try:
                return await self.dial(step)
            except FastQueueError:
                await asyncio.sleep(step)

    async def _attempt(self, address: Address) -> Dialed:
        authorization, asked = self._settings.authorization(), Moment()
        try:
            async with asyncio.timeout(self._settings.timeout):
                socket = await open_stream(self._settings, address, self._session, authorization, self._features)
                self.has_response = True
                try:
                    first = json.loads(await socket.recv(decode=False))
                except BaseException:
                    socket.transport.abort()
                    raise
        except ConnectionClosed as closed:
            raise end_of_stream(address, closed) from None
        except TimeoutError as cause:
            raise address.failure(cause, was_sent=False) from None
        except AuthError:
            if self._settings.authorization() == authorization:  # otherwise its file has just changed
                raise
            return await self._attempt(address)
        return Dialed(socket, address, authorization, asked, first["Time"])
