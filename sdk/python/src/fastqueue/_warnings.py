"""Warnings about likely mistakes in a program, and log lines that each job would repeat."""

import inspect
import os
import sys
import traceback
from collections.abc import Hashable, Mapping
from typing import Any

from ._errors import InvalidError
from ._log_context import RunningJob, current_job
from ._net._calls import log

_MAX_REMEMBERED = 10_000
_MAY_BE_HARMLESS = ("call_order", "call_iterator", "call_items_changed", "pause_mixed_groups")  # so strict mode only warns of them
_FOR_EACH_JOB = ("unread_signals", "failure_stays", "not_committed", "child_not_cleaned_up", "signal_dropped", "sends_dropped")
_FOR_EACH_STOP = ("stop_ignored", "stop_skips_call", "stop_after_commit", "already_stopped")
_FOR_EACH_ROLLBACK = ("rollback_blocked", "dead_children_cancelled")
_LIBRARIES = {__package__, "asgiref", "celery", "django", "kombu", "sqlalchemy", *sys.stdlib_module_names}
_given: set[Hashable] = set()


class Mistake(InvalidError):
    """A warning in strict mode. It fails an attempt, but never makes a job give up or roll back."""


def mistake(code: str, text: str, topic: Hashable = None, *, at: object = None, can_raise: bool = True) -> Mistake | None:
    """Warns once for each code, place and topic. `at` is a function or a place, instead of the caller.

    Strict mode raises the error. Where nothing can raise, it logs the error and returns it.
    """
    if _is_silenced(code):
        return None
    job = current_job.get()
    place = _place_of(at or _caller() or (job and job._handler))
    warning = f"{text} [{code} at {place}]", (code, place, text if topic is None else topic)
    if is_strict(code) and code not in _MAY_BE_HARMLESS:
        error = Mistake(warning[0], code=code)
        if not can_raise:
            log.error("%s", error)
            return error
        if job and job._flow:
            job._flow.end(error)
        raise error
    warn_once(*warning)
    return None


def warn(code: str, text: str, job: RunningJob, at: object) -> None:
    """Logs the mistake of a job's sender once for each queue. It is no error even in strict mode."""
    if not _is_silenced(code):
        warn_once(f"{text} [{code} at {_place_of(at)}]", (code, job.queue))


def is_strict(code: str) -> bool:
    """Only in strict mode may a check hook into another library, or call the user's code again."""
    return os.environ.get("FASTQUEUE_STRICT", "").lower() in ("1", "true") and not _is_silenced(code)


def _is_silenced(code: str) -> bool:
    return code in os.environ.get("FASTQUEUE_SILENCE", "").replace(",", " ").split()


def _caller() -> str | None:
    for frame, line in traceback.walk_stack(sys._getframe()):
        package = frame.f_globals.get("__package__") or frame.f_globals.get("__name__", "")
        if package == f"{__package__}._engine" or frame.f_code.co_name == "run_forever":
            break  # the frames beyond have only started the worker or its event loop
        if package.partition(".")[0] not in _LIBRARIES:
            return f"{frame.f_code.co_filename}:{line}"
    return None


def _place_of(at: Any) -> str:
    function = inspect.unwrap(getattr(at, "func", at))
    if code := getattr(function, "__code__", None) or getattr(type(function).__call__, "__code__", None):
        return f"{code.co_filename}:{code.co_firstlineno}"
    return at if isinstance(at, str) else f"{sys.argv[0]}:1"


def warn_once(text: str, topic: Hashable = None) -> None:
    """Logs only the first warning about a topic, which by default is the text."""
    topic = text if topic is None else topic
    if (job := current_job.get()) and job._link and not job._is_test:
        job._link("warning", (text, topic))  # The worker remembers it for all its child processes.
    elif topic not in _given:
        if len(_given) >= _MAX_REMEMBERED:
            _given.clear()
        _given.add(topic)
        log.warning("%s", text)


def warn_of_signal_options(queue: str, fields: Mapping[str, Any]) -> None:
    if fields.get("IfExists") == "signal":
        cause = f'Queue {queue}: if a send with if_exists="signal" finds a job,'
        if fields.get("DelaySeconds") or "ReadyAt" in fields:
            mistake("signal_ignores_delay", f"{cause} it arrives without its delay. Delay another job that makes the send.")
        if "Set" in fields:
            mistake("signal_ignores_set", f"{cause} its set does not count it, and can complete early. Send separate jobs.")


def log_node_warnings(response: Mapping[str, Any], queue: str, job: str) -> None:
    """Logs the warnings in the response to a write."""
    for warning in response.get("Warnings", ()):
        code, detail = warning["Code"], warning["Detail"]
        if _is_silenced(code):
            continue
        text = f"Job {job} in {queue}: {code}: {detail}"
        if any(name not in detail for name in warning.get("Names", ())):
            text += f" ({', '.join(warning['Names'])})"
        if code == "job_stopped":
            log.info("%s", text)
        elif code in _FOR_EACH_JOB + _FOR_EACH_STOP + _FOR_EACH_ROLLBACK:
            log.warning("%s", text)
        else:
            warn_once(text, (queue, code))
