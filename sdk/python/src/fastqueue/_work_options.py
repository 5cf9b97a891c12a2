"""The options of a worker and of its queues, and their checks."""

import math
from collections.abc import Sequence
from datetime import timedelta
from typing import Any, Literal, TypedDict

from ._children._pool import Pool
from ._engine._handler import Middleware
from ._errors import invalid
from ._message import seconds


class WorkOptions(TypedDict, total=False):
    """How a worker runs the jobs of one queue."""

    concurrency: int
    """How many jobs run at a time. Threads share one CPU, so CPU-bound jobs need `processes` instead.
    Default: 1, or all slots of a Worker that has concurrency or processes."""
    processes: int | None
    """How many child processes run the jobs, one job each. A time limit, a cancel or a lost lease kills the child.
    Each child imports your program, so the handler must be a function at the top level of a module, and a script
    must call work under `if __name__ == "__main__":`. Default: none, so jobs run in threads or in the event loop."""
    jobs_per_process: int | None
    """After how many jobs a child process is replaced, which frees leaked memory. Default: no limit."""
    start_timeout: float | timedelta
    """Seconds that a child process gets to import your program. Default: 60."""
    visibility_timeout: float | timedelta
    """Seconds until other workers get the jobs of a worker that has died, from 2 to 43,200. Jobs can take longer.
    Default: 30, whatever the setting of the queue is."""
    time_limit: float | timedelta | None
    """Seconds after which a job is told to end. Two seconds later, its attempt has failed. A thread cannot be
    interrupted, so its handler may go on beside the retry. Call `job.check()` in long loops, or use `processes`,
    whose child is killed after one second. It must be above 0. Default: none."""
    keep_slot: bool
    """Whether a job that was cancelled or has lost its lease counts towards the concurrency until its handler returns
    or reaches the time limit. Use it if the concurrency protects a resource, such as a GPU.
    Default: False, so another job gets the slot after two seconds."""
    drain_time: float | timedelta
    """Seconds that running jobs get after a stop. Then they are told to end, and use no attempt.
    Keep it below the time after which your platform kills the process. Default: 30."""
    middleware: Sequence[Middleware]
    """Functions with @contextmanager that take the job, and run around the handler with the first one outermost.
    Their yield raises the handler's error. If one catches it and does not raise, the job has succeeded.
    Async handlers can also have @asynccontextmanager. They do not see a killed child or a result that cannot be
    stored, which the logger "fastqueue" reports as errors. Default: none."""
    until_empty: bool
    """Whether the worker ends when none of its queues has a ready or leased job. True for one queue holds for all.
    It does not wait for paused queues or delayed jobs, such as retries. Default: False."""
    handle_signals: bool
    """Whether SIGTERM and Ctrl-C stop the worker. With False for any of its queues, the application must stop it.
    Default: True."""


class WorkerOptions(TypedDict, total=False):
    """What holds for all queues of a worker."""

    concurrency: int | None
    """How many jobs of all queues together run at a time. A job that waits for a slot uses neither an attempt
    nor its time limit. Default: none, so each queue has its own slots."""
    processes: int | None
    """Like concurrency, but each slot is a child process. WorkOptions says what those need. Default: none."""
    jobs_per_process: int | None
    """After how many jobs a child process is replaced, which frees leaked memory. Default: no limit."""
    start_timeout: float | timedelta
    """Seconds that a child process gets to import your program. Default: 60."""
    order: Literal["turns", "added"]
    """Which queue gets a free slot. With "added", it is the first one that has a job, so later ones wait as long as
    earlier ones are busy. It needs concurrency or processes. Default: "turns"."""
    middleware: Sequence[Middleware]
    """Runs around each handler, and around the middleware of its queue. WorkOptions explains it. Default: none."""
    until_empty: bool
    """Whether the worker ends when none of its queues has a ready or leased job.
    It does not wait for paused queues or delayed jobs, such as retries. Default: False."""


def count(name: str, value: Any, most: int = 100_000) -> int:
    if type(value) is not int or not 1 <= value <= most:
        raise invalid(f"{name} must be a whole number from 1 to {most:,}, but is {value!r}.")
    return value


def switch(name: str, value: object) -> bool:
    if not isinstance(value, bool):
        raise invalid(f"{name} must be True or False, but is {value!r}.")
    return value


def check_batch(queue: str, size: int, concurrency: int, processes: object) -> None:
    count(f"{queue}: size times concurrency", count(f"{queue}: size", size, 1000) * concurrency)
    if processes:
        raise invalid(f"{queue}: a batch handler cannot run in child processes. Use processes=None, and start more workers.")


def pool_of(options: WorkOptions | WorkerOptions) -> Pool | None:
    jobs = options.get("jobs_per_process")
    if options.get("processes") is None:
        if jobs is not None or "start_timeout" in options:
            raise invalid("jobs_per_process and start_timeout need processes in the same call.")
        return None
    size = count("processes", options["processes"], 1000)
    if options.get("concurrency") not in (None, size):
        raise invalid("Each child process runs one job at a time, so give processes without concurrency.")
    if not (timeout := seconds("start_timeout", options.get("start_timeout", 60))):
        raise invalid("start_timeout must be above 0 seconds.")
    return Pool(size, math.inf if jobs is None else count("jobs_per_process", jobs, 10**9), timeout)
