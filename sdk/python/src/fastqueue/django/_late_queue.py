"""Lets a worker drain its other queues while a limit keeps it from creating one."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress

from .. import _clock as time
from .._errors import FastQueueError
from .._worker import Worker

Create = Callable[[], object]

_RETRY_SECONDS = 5
_STEP_SECONDS = 0.1


def run_all(main: Worker, late: dict[Worker, Create]) -> None:
    """Runs the main worker, and each late one as soon as its queue is created. They stop together."""
    with ThreadPoolExecutor(max(len(late), 1)) as threads:
        runs = [threads.submit(_run_late, main, worker, create) for worker, create in late.items()]
        try:
            main.run()
        finally:
            main.stop()
    for run in runs:
        run.result()


def _run_late(main: Worker, worker: Worker, create: Create) -> None:
    if not _await_queue(main, create):
        return
    ended = worker._start(None)
    while not wait([ended], _STEP_SECONDS).done:
        if main._is_stopped():
            worker.stop()
    if error := ended.exception():
        main.stop()
        raise error


def _await_queue(main: Worker, create: Create) -> bool:
    tried = time.monotonic()
    while not main._is_stopped():
        if time.monotonic() - tried >= _RETRY_SECONDS:
            tried = time.monotonic()
            with suppress(FastQueueError):
                create()
                return True
        time.sleep(_STEP_SECONDS)
    return False
