"""Messages between a worker and its child process. Each is a pair of a kind and a value, with its length before it."""

import os
import pickle
import threading
from typing import Any


class Sender:
    """Any thread can send."""

    def __init__(self, descriptor: int) -> None:
        self._file = open(descriptor, "wb", buffering=0)  # noqa: SIM115
        self._lock = threading.RLock()  # a signal handler or finalizer can log during a send
        os.set_inheritable(descriptor, False)

    def send(self, kind: str, value: object) -> bool:
        """Returns False if the other process has ended."""
        data = pickle.dumps((kind, value))
        data = len(data).to_bytes(4) + data
        try:
            with self._lock:
                while data:
                    data = data[self._file.write(data) :]
        except (OSError, ValueError):
            return False
        return True

    def close(self) -> None:
        self._file.close()


class Receiver:
    def __init__(self, descriptor: int) -> None:
        self._file = open(descriptor, "rb")  # noqa: SIM115
        os.set_inheritable(descriptor, False)

    def receive(self) -> tuple[str, Any]:
        """Returns the kind "closed" if the other process has ended."""
        size = int.from_bytes(self._file.read(4))
        data = self._file.read(size)
        message: tuple[str, Any] = pickle.loads(data) if 0 < size == len(data) else ("closed", None)
        return message

    def close(self) -> None:
        self._file.close()
