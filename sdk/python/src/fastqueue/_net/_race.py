"""Opens TCP connections without waiting for a dead machine, which sends no reset (sdk/producers.md#a-dead-machine)."""

import asyncio
import os
import selectors
import socket
from collections import deque
from collections.abc import Callable, Coroutine, Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, wait
from contextlib import suppress
from functools import partial
from typing import Any

from .. import _clock as time
from .._settings import Address
from .._threads import in_daemon_thread

STEP = 0.25
"""The seconds of head start that an attempt to connect has over the next one."""

type Attempt = Callable[[], Coroutine[Any, Any, socket.socket]]


class OvertakenError(Exception):
    """Another node has accepted a connection first. The request was not sent."""

    def __init__(self, winner: int) -> None:
        self.winner = winner  # its position among the addresses of the race


def connect(addresses: Sequence[Address], timeout: float) -> socket.socket:
    """Connects to any IP address of the first node, unless another node is faster."""
    own = socket.getaddrinfo(addresses[0].host, addresses[0].port, type=socket.SOCK_STREAM)
    targets, own_failures = _targets(own, addresses), 0
    deadline = time.monotonic() + timeout
    with selectors.DefaultSelector() as attempts:
        try:
            while (left := deadline - time.monotonic()) > 0:
                position, target = next(targets, (0, None))
                try:
                    if target:
                        attempts.register(_begin(target), selectors.EVENT_WRITE, position)
                    if not (ready := attempts.select(min(left, STEP))):
                        continue
                    opened, position = min(((key.fileobj, key.data) for key, _ in ready), key=lambda one: one[1])
                    assert isinstance(opened, socket.socket)
                    attempts.unregister(opened)
                    return _finish(opened, position)
                except OSError:
                    own_failures += position == 0
                    if own_failures == len(own):
                        raise
            raise TimeoutError("timed out")
        finally:
            for key in attempts.get_map().values():
                assert isinstance(key.fileobj, socket.socket)
                key.fileobj.close()


def _targets(own: Sequence[Any], addresses: Sequence[Address]) -> Iterator[tuple[int, Any]]:
    """Yields the results of getaddrinfo with the position of their node. It looks up a node only when its turn comes.

    After each step without an answer it yields no target, so a silent name server does not block the open attempts.
    """
    yield from ((0, target) for target in own)
    rivals = deque(enumerate(addresses[1:], 1))
    lookups: dict[Future[Sequence[Any]], int] = {}
    while rivals or lookups:
        if rivals:
            position, rival = rivals.popleft()
            with suppress(RuntimeError):  # an interpreter that is exiting starts no thread
                lookups[in_daemon_thread(partial(socket.getaddrinfo, rival.host, rival.port, type=socket.SOCK_STREAM))] = position
        answered, _ = wait(lookups, STEP, FIRST_COMPLETED)
        if not answered:
            yield 0, None
        for lookup in answered:
            position = lookups.pop(lookup)
            with suppress(OSError):  # a request to that node will report it
                yield from ((position, target) for target in lookup.result())


def _begin(target: Any) -> socket.socket:
    family, kind, protocol, _, address = target
    opened = socket.socket(family, kind, protocol)
    try:
        opened.setblocking(False)
        with suppress(BlockingIOError):
            opened.connect(address)
    except BaseException:
        opened.close()
        raise
    return opened


def _finish(opened: socket.socket, position: int) -> socket.socket:
    code = opened.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
    if code or position:
        opened.close()
        raise OSError(code, os.strerror(code)) if code else OvertakenError(position)
    return opened


async def race(attempts: Sequence[Attempt], *, ends_with_first: bool = False) -> tuple[int, socket.socket]:
    """Begins an attempt after each step or failure, and returns the first connection with its position, or the last one's error.

    With `ends_with_first`, a failure of the first attempt ends the race.
    """
    if len(attempts) == 1:
        return 0, await attempts[0]()
    tasks: list[asyncio.Task[socket.socket]] = []
    winner = None
    try:
        while len(tasks) < len(attempts) or not all(task.done() for task in tasks):
            open_tasks = [task for task in tasks if not task.done()]
            if len(tasks) < len(attempts):
                tasks.append(asyncio.create_task(attempts[len(tasks)]()))
                open_tasks.append(tasks[-1])
            await asyncio.wait(open_tasks, timeout=STEP, return_when=asyncio.FIRST_COMPLETED)
            for position, task in enumerate(tasks):
                if task.done() and (not task.exception() or (ends_with_first and position == 0)):
                    winner = task
                    return position, task.result()
        return len(tasks) - 1, tasks[-1].result()
    finally:
        for task in tasks:
            if task is not winner and not task.cancel() and not task.cancelled() and not task.exception():
                task.result().close()
