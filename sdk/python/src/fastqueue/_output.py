"""The live output of a job: the text that its worker has yet to store, and the chunks that a reader gets."""

import json
import math
import threading
from collections.abc import Callable
from dataclasses import dataclass

from . import _clock as time
from ._errors import FastQueueError

MAX_BYTES = 256 << 10
BYTES_PER_SECOND = 64 << 10
_DELAY = 0.1  # seconds; the next check of the worker comes up to as much later
_SHORTEST_PAUSE = 0.15  # between two renewals with output


@dataclass(frozen=True)
class OutputChunk:
    """A part of the output of a job. It can end in the middle of a line."""

    attempt: int
    """Begins at 1, and rises after each run that has failed or was cut off. Unlike `job.attempt`, it never falls."""
    missing: int
    """The number of bytes that were lost before this chunk."""
    text: str
    end: int
    """With `output(after=end)`, a reader continues after this chunk."""


class OutputBuffer:
    """The newest text of a delivery that no node has confirmed. Any thread can use it."""

    def __init__(self) -> None:
        self._lock = threading.RLock()  # a signal handler can write, too
        self._data = bytearray()
        self._offset = 0  # of the first byte, among all that the delivery has written
        self._due = -math.inf

    def write(self, text: str) -> None:
        try:
            data = text.encode()
        except UnicodeEncodeError:  # A lone surrogate becomes U+FFFD.
            data = text.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace").encode()
        with self._lock:
            if not self._data:
                self._due = max(self._due, time.monotonic() + _DELAY)
            self._data += data
            if (surplus := len(self._data) - MAX_BYTES) > 0:
                while self._data[surplus] & 0xC0 == 0x80:  # inside a character
                    surplus += 1
                self._drop_until(self._offset + surplus)

    def is_due(self, now: float) -> bool:
        return bool(self._data) and now >= self._due

    def take(self, max_bytes: int) -> tuple[str, int]:
        """Returns the JSON member for a write, if there is text, and the offset after that text. Only a limited write delays the next."""
        with self._lock:
            text, offset = self._data[:max_bytes].decode(errors="ignore"), self._offset
            size = len(text.encode())
            if max_bytes < MAX_BYTES:
                self._due = time.monotonic() + max(size / BYTES_PER_SECOND, _SHORTEST_PAUSE)
        return text and f',"Output":{{"Offset":{offset},"Text":{json.dumps(text, ensure_ascii=False)}}}', offset + size

    def note_result(self, end: int, done: Callable[[FastQueueError | None], None], error: FastQueueError | None) -> None:
        """Forgets the text that a write has stored, and passes its result on."""
        if not error:
            self._drop_until(end)
        done(error)

    def _drop_until(self, offset: int) -> None:
        with self._lock:
            if offset > self._offset:
                del self._data[: offset - self._offset]
                self._offset = offset
