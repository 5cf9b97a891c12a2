"""The options of a declaration, and their checks."""

from collections.abc import Callable, Collection, Mapping, Sequence
from datetime import tzinfo
from difflib import get_close_matches
from types import UnionType
from typing import Any, Literal, TypedDict, Union, get_args, get_origin
from uuid import UUID

from .._errors import invalid
from .._message import IfExists, Named, seconds
from .._operations import Timeout
from .._queue_settings import QueueSettings
from .._queue_setup import api_fields
from .._warnings import warn_once
from .._work_options import WorkOptions, check_batch, count, pool_of, switch

Key = str | int | UUID

NEEDS_IF_EXISTS = (
    'With "once", a key runs once within a day. With "ignore", a send does nothing while a job with its key is open. '
    'With "replace", the newer job replaces that job.'
)


class KeyOptions(TypedDict, total=False):
    key: Callable[[Any], Key]
    """Returns the deduplication key of a payload. A job also needs `if_exists` or `debounce`,
    and a topic `deduplication_window`. Default: none."""
    group: Callable[[Any], Key]
    """Returns the group of a payload, such as its customer. Default: none."""


class RemoteOptions(KeyOptions, total=False):
    if_exists: IfExists
    """What a send does if a job has its key (see SendOptions). Default: none."""
    debounce: Timeout
    """Seconds for which a job waits, while a newer one with its key can replace it. Default: none."""


class TopicOptions(KeyOptions, QueueSettings, total=False):
    pass


class JobDefaults(WorkOptions, QueueSettings, total=False):  # type: ignore[misc]  # both have visibility_timeout
    time_zone: str | tzinfo
    """The time zone of `cron`: a ZoneInfo, or a name such as "Europe/Berlin". Default: UTC."""


class JobOptions(JobDefaults, RemoteOptions, total=False):
    name: str
    """The name of the queue, after that of the app and a dot. Default: the name of the function."""
    on: Sequence[Named | str]
    """The topics whose messages start this job, or their full names. Default: none."""
    cron: str
    """When the job runs by itself, such as "0 2 * * *". Default: never."""


_HINTS = JobOptions.__annotations__ | WorkOptions.__annotations__
OF_JOB = _HINTS.keys() - {"topic", "topics", "limiter", "paused", "delete_when_idle", "until_empty", "handle_signals"}
OF_APP = (OF_JOB & JobDefaults.__annotations__.keys()) - {"on_dead"}
OF_TOPIC = {"key", "group", "fifo", "max_message_bytes", "tags", "labels", *(name for name in _HINTS if name.startswith("dedup"))}
_EXCLUDES = {"on": ("key", "group"), "cron": ("key", "group", "fifo"), "debounce": ("if_exists", "fifo"), "on_dead": ("dead_letter_queue",)}


def suggestion(name: str, known: Collection[str]) -> str:
    close = get_close_matches(name, known, 1)
    return f'Did you mean "{close[0]}"?' if close else f"Choose from: {', '.join(sorted(known))}."


def _fits(value: Any, hint: Any) -> bool:
    origin, arguments = get_origin(hint) or hint, get_args(hint)
    if origin in (Union, UnionType):
        return any(_fits(value, one) for one in arguments)
    if origin is Literal:
        return value in arguments
    if origin is Sequence:
        return isinstance(value, list | tuple) and all(_fits(one, arguments[0]) for one in value)
    if origin in (int, float):
        return isinstance(value, (int, origin)) and not isinstance(value, bool) and value >= 0
    return hasattr(value, "name") if origin is Named else isinstance(value, origin)


def check_types(owner: str, options: Mapping[str, Any], known: Collection[str]) -> None:
    for name, value in options.items():
        if name not in known:
            raise invalid(f'{owner} has no option "{name}". {suggestion(name, known)}')
        if name != "on_dead" and not _fits(value, hint := _HINTS[name]):
            plain = {"key": "a function of the payload", "group": "a function of the payload", "on": "a list of topics"}
            wanted = plain.get(name) or (hint.__name__ if isinstance(hint, type) else str(hint))
            raise invalid(f"{owner}: {name} must be {wanted}{' from 0' if _fits(0, hint) else ''}, but is {value!r}.")


def check_combination(owner: str, options: Any) -> None:
    for name, others in _EXCLUDES.items():
        if options.get(name) and (other := next(filter(options.get, others), None)):
            advice = "Give key and group to app.topic." if name == "on" else "Remove one of them."
            raise invalid(f"{owner}: {name} cannot be combined with {other}. {advice}")
    for name in ("debounce", "if_exists"):
        if options.get(name) and "key" not in options:
            raise invalid(f"{owner}: {name} needs key, such as key=lambda doc: doc.id.")
    if "key" in options and not (options.get("if_exists") or options.get("debounce")):
        raise invalid(f"{owner}: key needs if_exists or debounce. {NEEDS_IF_EXISTS}")
    if options.get("fifo") and options.get("if_exists") in ("replace", "update"):
        raise invalid(f'{owner}: a job with fifo cannot be replaced. Use if_exists="ignore" or "once".')
    count("concurrency", options.get("concurrency", 1))
    pool_of(options)


def for_batches(owner: str, given: Mapping[str, Any], own: Mapping[str, Any], size: int, wait: object, by_group: object) -> dict[str, Any]:
    """Checks and completes the options of a batch handler. `given` includes the defaults of its app."""
    batch = size, seconds(f"{owner}: wait", wait), switch(f"{owner}: by_group", by_group)
    options = {**given, "batch": batch, "skips_middleware": "middleware" in own}
    options["middleware"] = own.get("middleware", given["middleware"])
    options["concurrency"] = own.get("concurrency", 2)  # that of the app counts jobs
    check_batch(owner, size, options["concurrency"], given.get("processes"))
    if options["batch"][1] > 60:
        raise invalid(f"{owner}: wait must be from 0 to 60 seconds, but is {wait}.")
    if given.get("fifo"):
        raise invalid(f"{owner}: a batch handler cannot keep the order of fifo. Use fifo=False, or use @app.job.")
    for name in ("max_leased", "max_per_second", "max_per_period"):
        if 0 < given.get(name, 0) * (max(options["batch"][1], 1) if name == "max_per_second" else 1) < size:
            warn_once(f"Queue {owner}: {name}={given[name]} counts jobs, so a batch of {size} cannot fill. Lower the size.")
    if given.get("max_attempts") == 1 and size > 1:
        warn_once(f"Queue {owner}: with max_attempts=1, one bad job makes its whole batch dead. Raise it.")
    return options


def queue_fields(given: Mapping[str, Any]) -> dict[str, Any]:
    names = QueueSettings.__annotations__.keys() - WorkOptions.__annotations__.keys()
    settings: Any = {name: value for name, value in given.items() if name in names}
    return api_fields(settings)


def with_defaults(defaults: Mapping[str, Any], own: Mapping[str, Any]) -> dict[str, Any]:
    """A job that chooses threads or processes drops the app's options for the other kind."""
    dropped = ["concurrency"] if own.get("processes") else []
    if not own.get("processes") and own.keys() & {"concurrency", "processes"}:
        dropped = ["processes", "jobs_per_process", "start_timeout"]
    options = {name: value for name, value in defaults.items() if name not in dropped} | dict(own)
    options["middleware"] = (*defaults.get("middleware", ()), *own.get("middleware", ()))
    if tags := defaults.get("tags", {}) | own.get("tags", {}):
        options["tags"] = tags
    return options
