"""Finds forked processes that share a temporary subscriber, so that each one misses events."""

import os
from mmap import mmap
from weakref import WeakKeyDictionary

from ._warnings import warn_once

_consumers = WeakKeyDictionary[object, mmap]()  # by queue: a process ID, in memory that forks share


def note_subscriber(queue: object) -> None:
    if queue not in _consumers:
        _consumers[queue] = mmap(-1, 4)


def check_consumer(queue: object, name: str) -> None:
    if (shared := _consumers.get(queue)) is None:
        return
    other, shared[:] = int.from_bytes(shared[:]), os.getpid().to_bytes(4)
    if other in (0, os.getpid()):
        return
    try:
        os.kill(other, 0)
    except OSError:  # this process replaces one that has exited
        return
    problem = f"Forked processes share the temporary queue {name}, so only one gets each event"
    warn_once(f"{problem}. Name and create the queue after the fork.")
