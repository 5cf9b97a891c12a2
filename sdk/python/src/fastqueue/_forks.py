"""Keeps a fork of a job from going on as a second worker, which would run the jobs that the first one holds."""

import os
import sys
import traceback
from contextlib import suppress


class EndsForks:
    """A process that was forked inside the block exits at its end, with the status that it would have in a script."""

    __slots__ = ("_pid",)

    def __enter__(self) -> None:
        self._pid = os.getpid()

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        if os.getpid() == self._pid:
            return
        status = 1
        try:
            cause = error.code if isinstance(error, SystemExit) else error
            if cause is None or isinstance(cause, int):
                status = (cause or 0) & 0xFF
            elif isinstance(cause, BaseException):
                traceback.print_exception(cause)
            else:
                print(cause, file=sys.stderr)
            flush_output()
        finally:
            os._exit(status)


def flush_output() -> None:
    for output in (sys.stdout, sys.stderr):
        with suppress(Exception):
            output.flush()
