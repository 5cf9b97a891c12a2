"""Copies results and saved groups from Redis to the result backend of an application."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import islice
from typing import Any

import click
from celery import states
from celery.app.backends import by_url
from celery.exceptions import ImproperlyConfigured
from kombu.exceptions import EncodeError

from .._errors import InvalidError
from .._reason import headline
from ._backend import Backend, _key
from ._move_limits import JOB_BYTES, Limits
from ._move_report import BAD_URL, Report, shown
from ._redis_databases import explain_empty

_THREADS = 16  # their writes share commits
_PAGE = 256
_PATTERN = "*celery-task*-meta-*"
_SAMPLE_KEYS = 10_000  # of another database


class _DryBackend(Backend):
    """Encodes a result and checks its size, but stores nothing."""

    def _skip(self, *_: Any, **__: Any) -> Any:
        return None

    _check_queue = _read = _put = _finish = _skip


def move(app: Any, redis_url: str, report: Report) -> None:
    if not issubclass(by_url(app.backend_cls or app.conf.result_backend, app.loader)[0], Backend):
        raise click.UsageError("The application's result backend is not FastQueue. Change it, or set CELERY_RESULT_BACKEND=fastqueue://.")
    try:
        kind, url = by_url(redis_url, app.loader)
        old = kind(app=app, url=url)
        old.client.ping()
    except ValueError, TypeError, ImproperlyConfigured:
        raise click.UsageError(BAD_URL) from None
    new = _DryBackend(app, app.backend.url) if report.is_dry_run else app.backend
    new._cluster.check()
    new._check_queue()

    total = _survey(old, report)
    if not total:
        report.note(explain_empty(old.client, "results", partial(_has_results, old)))
    limits = _measure(old, new, total, report)
    limits.warn()
    keys = _result_keys(old)
    copy = partial(_copy, old, new)
    with report.progress("results", total) as advance, ThreadPoolExecutor(_THREADS) as threads:
        pages: Iterator[list[bytes]] = iter(lambda: list(islice(keys, _PAGE)), [])
        if not report.is_dry_run:
            pages = (portion for page in pages for portion in limits.portions(new._queue, page, partial(_size, old)))
        for page in pages:
            for key, outcome in zip(page, threads.map(copy, page), strict=True):
                if isinstance(outcome, Exception):
                    report.problem(f"The result {shown(key)} stays in Redis. {headline(outcome)}")
                else:
                    report.moved += outcome
            advance(len(page))


def _is_result(old: Any, key: bytes) -> bool:
    is_group = key.startswith(old.group_keyprefix) and not key.endswith((b".s", b".t", b".c"))  # these belong to a chord
    return is_group or key.startswith(old.task_keyprefix)


def _result_keys(old: Any) -> Iterator[bytes]:
    return (key for key in old.client.scan_iter(_PATTERN, 1000, "string") if _is_result(old, key))


def _has_results(old: Any, client: Any) -> bool:
    return any(_is_result(old, key) for key in islice(client.scan_iter(count=1000), _SAMPLE_KEYS))


def _size(old: Any, key: bytes) -> int:
    """Estimates the bytes of a result in FastQueue, which stores a binary one in base64."""
    value: bytes = old.client.get(key) or b""
    return JOB_BYTES + (len(value) if value.isascii() else len(value) * 4 // 3)


def _measure(old: Any, new: Backend, total: int, report: Report) -> Limits:
    """What the queue already has counts as copied by an earlier move."""
    limits, queue = Limits(report), new._queue
    details = limits.read(queue)
    jobs = total - details.get("message_count", 0)
    if jobs > 0 and not new._trims and limits.may_apply(queue, jobs):  # trimmed results fill neither limit
        size_bytes = sum(_size(old, key) for key in _result_keys(old)) - details.get("bytes", 0)
        limits.plan(queue, jobs, max(size_bytes, 0), is_lasting=True)
    return limits


def _survey(old: Any, report: Report) -> int:
    """Reports what cannot move, and returns the number of results."""
    total = foreign = 0
    for key in old.client.scan_iter(_PATTERN, 1000, "string"):
        if _is_result(old, key):
            total += 1
        elif not key.startswith(old.group_keyprefix):
            foreign += 1
        elif key.endswith(b".s"):
            report.problem(f"The chord {shown(key)} has not finished. Only workers with Redis as their backend can finish it.")
    if foreign:
        report.note(f"Keys with another global_keyprefix than in result_backend_transport_options stay in Redis: {foreign}.")
    return total


def _copy(old: Any, new: Backend, redis_key: bytes) -> bool | Exception:
    """Returns False if the result has just expired, and the error if it is unreadable or too large."""
    if (value := old.client.get(redis_key)) is None:
        return False
    is_task = redis_key.startswith(old.task_keyprefix)
    try:
        id = redis_key.removeprefix(old.task_keyprefix if is_task else old.group_keyprefix).decode()
        meta = old.decode(value)
        kind = "group" if not is_task else "task" if meta["status"] in states.READY_STATES else "state"
        key, is_success = _key(kind, id), meta.get("status") == states.SUCCESS
    except Exception as error:  # a key can hold anything
        return error
    known = new._read(key)  # it can be from a new worker, so only a success replaces it
    if known is None or (is_success and known["status"] != states.SUCCESS):
        try:
            new._write(key, meta, replaces=is_success)
        except (EncodeError, InvalidError) as error:
            return error
    if new._is_trimmable(key):
        new._finish(id)
    return True
