"""A job that a worker holds."""

import math
from collections.abc import Callable
from typing import Any

from .._job import Job


class Lease:
    """A job with the times that its worker watches."""

    __slots__ = ("began", "give_up_at", "is_alone", "is_last", "is_over", "job", "kill", "leased", "renew_at", "reported", "shown", "since")

    def __init__(self, job: Job[Any], now: float, leased: float, renew_at: float) -> None:
        self.job = job
        self.is_last = "Confirm" in job._message
        self.is_alone = "Alone" in job._message
        self.since = now  # when it began to wait for a runner
        self.leased = leased  # the latest start of its lease; inf: the lease is lost
        self.renew_at = renew_at  # inf: a renewal is under way
        self.began = 0.0
        self.give_up_at = math.inf
        self.kill: Callable[[], None] | None = None  # ends its child process, whose runner then finishes the job
        self.is_over = False  # the handler has returned, or the worker has given up on it
        self.shown: str | None = None  # the progress that the cluster has
        self.reported = 0.0
