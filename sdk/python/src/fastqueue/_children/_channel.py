"""Messages between a worker and its child process. Each is a pair of a kind and a value.

A message has parts that a pipe takes in one atomic write. So a signal handler can raise or log during a send, and harms no other message.
"""

import itertools
import os
import pickle
import select
import struct
from typing import Any

_HEAD = struct.Struct("=QH?")  # the number of the message, the size of the part, and whether it is the last one
_PART_BYTES = getattr(select, "PIPE_BUF", 512) - _HEAD.size


class Sender:
    """Any thread can send."""

    def __init__(self, descriptor: int) -> None:
        self._file = open(descriptor, "wb", buffering=0)  # noqa: SIM115
        self._numbers = itertools.count()
        os.set_inheritable(descriptor, False)

    def send(self, kind: str, value: object) -> bool:
        """Returns False if the other process has ended."""
        data, number = pickle.dumps((kind, value)), next(self._numbers)
        try:
            for start in range(0, len(data), _PART_BYTES):
                part = data[start : start + _PART_BYTES]
                self._file.write(_HEAD.pack(number, len(part), start + len(part) == len(data)) + part)
        except BrokenPipeError, ValueError:
            return False
        return True

    def close(self) -> None:
        self._file.close()


class Receiver:
    def __init__(self, descriptor: int) -> None:
        self._file = open(descriptor, "rb")  # noqa: SIM115
        self._parts: dict[int, list[bytes]] = {}
        os.set_inheritable(descriptor, False)

    def receive(self) -> tuple[str, Any]:
        """Returns the kind "closed" if the other process has ended."""
        while head := self._file.read(_HEAD.size):
            number, size, is_last = _HEAD.unpack(head)
            self._parts.setdefault(number, []).append(self._file.read(size))
            if is_last:
                message: tuple[str, Any] = pickle.loads(b"".join(self._parts.pop(number)))
                return message
        return "closed", None

    def fileno(self) -> int:
        return self._file.fileno()

    def close(self) -> None:
        self._file.close()
