"""What app.limiter takes and returns, and the check of a batch handler against its limiter."""

import math
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, TypedDict

from .._client import Queue
from .._errors import FastQueueError
from .._net._calls import Api, Call
from .._warnings import warn_once
lazy from ._declared import Declared


class LimiterOptions(TypedDict, total=False):
    """QueueSettings explains these settings. Each limit applies to all members together."""

    max_leased: int
    max_leased_per_group: int
    max_per_second: int
    max_per_period: int
    max_per_period_per_group: int
    rate_period: int | timedelta
    tags: dict[str, str]


@dataclass(eq=False)
class Limiter:
    """Limits that several job types share. Give it to the option `limited_by` of each one."""

    name: str
    """The full name, with which other programs can join."""
    queue: Queue[Any, Any]
    """The limiter at the lower level, as in `queue.update(paused=True)`."""


def check_batches(api: Api, declared: Mapping[str, Declared[Any, Any]], names: Iterable[str]) -> Call[None]:
    """Checks the batch handlers among the named jobs. Only the limiter of another program needs a request."""
    for job in [declared[name] for name in names]:
        if "batch" in job._given and (limiter := job._settings.get("limited_by")):
            limits = declared[limiter]._settings if limiter in declared else (yield from _read_limits(api, limiter))
            _warn_of_batch(job.name, job._given["batch"], limiter, limits)


def _read_limits(api: Api, limiter: str) -> Call[Any]:
    try:
        return (yield from api.request("GET", f"/v1/queues/{limiter}", effect="none", expect="name"))
    except FastQueueError as error:
        if error.code not in ("queue_not_found", "forbidden"):
            raise
        return {}


def _warn_of_batch(owner: str, batch: tuple[int, float, bool], limiter: str, limits: Mapping[str, Any]) -> None:
    """Warns if a limiter keeps a batch from filling. The waiting jobs would hold the slots of all members."""
    size, wait, by_group = batch
    per_group = ("max_leased_per_group", "max_per_period_per_group") if by_group else ()
    for name in ("max_leased", "max_per_second", "max_per_period", *per_group):
        jobs = limits.get(name, 0)
        if name == "max_per_second":  # Each tenth of a second allows an eighth of the rate.
            jobs = min(int(jobs * max(wait, 1)), math.ceil(jobs / 8) * int(10 * wait + 1))
        if 0 < jobs < size:
            problem = f"{name} of the limiter {limiter} lets a batch collect only {jobs} of {size} jobs"
            warn_once(f"Queue {owner}: {problem}, and other members can wait meanwhile. Lower the size.")
