"""What app.limiter takes and returns."""

from dataclasses import dataclass
from datetime import timedelta
from typing import Any, TypedDict

from .._client import Queue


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
