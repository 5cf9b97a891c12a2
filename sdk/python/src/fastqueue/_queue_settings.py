"""The settings of a queue. A node would ignore a misspelt name, so the library checks them."""

import json
import math
from collections.abc import Iterable, Mapping, Sequence
from datetime import timedelta
from typing import Any, TypedDict, get_args

from ._errors import ConflictError, invalid
from ._message import Named, seconds
from ._settings import check_names

LEVEL_3_SETTINGS = (  # older clusters ignore them
    *("max_per_period", "max_per_period_per_group", "rate_period", "fresh_attempts"),
    *("topic", "topics", "delete_when_idle", "remove_subscribers"),
)


class QueueSettings(TypedDict, total=False):
    """The settings of a queue. Times are whole seconds, and a timedelta is rounded up."""

    max_length: int
    """The number of jobs that the queue holds, up to 100,000,000. Default: 10,000.
    Delayed and dead jobs count, too, and a send to a full queue raises QueueFullError."""
    visibility_timeout: int | timedelta
    """Seconds for which a received job is leased, up to 12 hours. Default: 30.
    Workers of this library ignore it, and use the option of `work` with the same name."""
    max_attempts: int
    """A job is dead when this many attempts have failed, up to 1,000. An expired lease is a failed attempt, too.
    Default: 0, which retries forever."""
    retry_delay: int | timedelta
    """Seconds between the first failed attempt and the next one, up to a day. It doubles with each attempt. Default: 1."""
    max_retry_delay: int | timedelta
    """Seconds at which the retry delay stops doubling, up to a day. Jitter adds up to 25 %.
    Default: 300, or retry_delay if that is longer."""
    dead_letter_queue: str | Named
    """The queue to which jobs move when they die, or its name. They are ready there, so its workers run them.
    If it is full or missing, they stay dead in their own queue. Default: none."""
    fresh_attempts: bool
    """Jobs that die into this queue count their attempts from zero again. Set it on the dead-letter queue, not on their own.
    Default: False, so the earlier attempts count towards max_attempts here."""
    delay: int | timedelta
    """Seconds until a job without its own delay is ready, up to 900. It must be shorter than retention. Default: 0."""
    retention: int | timedelta
    """Jobs expire this many seconds after their send, even if they are delayed or running. Dead jobs stay.
    From 60 seconds to ten years. Default: 0, which means never."""
    wait_time: int | timedelta
    """Seconds for which a receive over HTTP waits for a job, up to 20. Workers of this library ignore it. Default: 0."""
    max_message_bytes: int
    """The largest size of a payload with its attributes, from 1,024 bytes. Default: 1,048,576, which is also the maximum."""
    paused: bool
    """Workers get no new jobs. Producers can still send, and jobs still expire. Default: False."""
    max_leased: int
    """The number of jobs that all workers together can hold at a time. Default: 1,000,000, which is also the maximum."""
    max_leased_per_group: int
    """Like max_leased, for each group. It does not limit jobs without a group. Default: 0, which means no limit."""
    max_per_second: int
    """The rate limit: jobs that all workers together get in one second, up to 1,000,000. They can all begin at once.
    Default: 0, which means no limit."""
    max_per_period: int
    """Jobs that all workers together get in any stretch of rate_period, up to 1,000,000,000.
    Retries count, too, and all can begin at once. Default: 0, which means no limit."""
    max_per_period_per_group: int
    """Like max_per_period, for each group. A group at its limit holds up no other, and jobs without a group have no limit.
    Default: 0, which means no limit."""
    rate_period: int | timedelta
    """Seconds for max_per_period and max_per_period_per_group, from 1 to a day. It does not change max_per_second. Default: 60."""
    fifo: bool
    """The jobs of each group run one after the other, and a failing one holds up its group until it is dead.
    Each job needs a group, and cannot have priority, delay or at. This setting can never change. Default: False."""
    deduplication_window: int | timedelta
    """Seconds after a send for which its key is taken, whether or not the job has ended, up to 7 days.
    With 0, the key is taken until the job has ended. Default: 300."""
    deduplicate_content: bool
    """A hash of the payload is the key of jobs without one. It needs fifo. Default: False."""
    deduplicate_per_group: bool
    """Each group has its own keys, so `job(key=...)` also needs the group. It needs fifo. Default: False."""
    keep_finished: int | timedelta
    """Seconds for which a job without the option keep stays with its result after its end, up to 30 days.
    Default: 0, so such jobs have no result."""
    max_finished: int
    """The number of finished jobs that stay, up to 100,000,000. Above it, the oldest ones are deleted early.
    Default: 1,000,000."""
    topic: bool
    """The queue stores nothing, and gives a copy of each job to each queue that has it in `topics`. It can have only
    fifo, max_message_bytes, tags and the settings for deduplication. This setting can never change. Default: False."""
    topics: Sequence[str | Named]
    """Up to 100 existing topics or their names, of whose later jobs the queue gets copies. Each needs the right receive.
    If the caller also manages the topic and the queue is permanent, a send to the topic fails while the queue is full.
    Otherwise the queue misses that job. `update` replaces the whole list. Default: none."""
    delete_when_idle: int | timedelta
    """The queue is deleted with its jobs when it has had no consumer for this many seconds, from 10 to 7 days.
    `work` then raises NotFoundError. This setting can never change. Default: 0, so the queue is permanent."""
    tags: dict[str, str]
    """Up to 50 names and values by which operators find the queue. Default: none."""
    sqs_attributes: dict[str, str]
    """Attributes that have an effect only for clients of Amazon SQS. Default: none."""


class QueueUpdate(QueueSettings, total=False):
    """What `update` takes."""

    remove_subscribers: Sequence[str | Named]
    """Queues or their names, whose subscriptions to this topic end. They keep their jobs. Default: none."""
    nonblocking_topics: Sequence[str | Named]
    """Those of `topics` whose jobs the queue misses while it is full, even if the caller manages the topic.
    It needs a cluster of version 0.5. Default: none."""


def api_fields(settings: QueueSettings, known: type = QueueSettings) -> dict[str, object]:
    """Returns the settings as the API takes them. The node checks their ranges."""
    check_names(settings, known)
    fields = dict(settings)
    for name, value in settings.items():
        if isinstance(value, timedelta) and timedelta in get_args(known.__annotations__[name]):
            fields[name] = math.ceil(seconds(name, value))
        elif name == "dead_letter_queue":
            fields[name] = getattr(value, "name", value)
        elif name in ("topics", "remove_subscribers", "nonblocking_topics") and value is not None:
            fields[name] = _names(name, value)
    return fields


def _names(setting: str, queues: object) -> list[str]:
    """Returns the names as the cluster stores them."""
    if isinstance(queues, Iterable) and not isinstance(queues, str):
        names: list[Any] = [getattr(one, "name", one) for one in queues]
        if all(isinstance(name, str) for name in names):
            return sorted(set(names))
    raise invalid(f'{setting} must be a list of queues or their names, such as ["orders.paid"], but is {queues!r}.')


def check_topics(queue: str, given: Mapping[str, Any], actual: Mapping[str, Any]) -> None:
    """Raises an error if jobs would not reach their subscribers. After a mere warning, they would be lost."""
    has = actual.get("topics", [])
    if given.get("topic") and not actual.get("topic"):
        detail = f"The queue {queue} exists, and cannot become a topic. Delete it, or choose another name."
    elif missing := [name for name in given.get("topics") or () if name not in has]:
        detail = f"The queue {queue} exists, and does not subscribe to {', '.join(missing)}. "
        detail += f"Subscribe with queue.update(topics={json.dumps(has + missing)})."
    else:
        return
    raise ConflictError(detail, code="queue_exists", status=409)


def differences(given: Mapping[str, Any], actual: Mapping[str, Any]) -> list[str]:
    """Describes the given settings that a queue does not have. It can have more tags than the given ones."""
    found = []
    for name, value in given.items():
        has = actual.get(name)
        if isinstance(value, dict) and isinstance(has, dict):
            has = {tag: has.get(tag, "") for tag in value}
        if value is not None and name in actual and has != value:
            found.append(f"{name} is {has!r}, not {value!r}")
    return found
