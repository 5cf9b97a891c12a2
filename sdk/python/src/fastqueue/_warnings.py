"""Log lines that each job would repeat, and the node's notes in responses."""

from collections.abc import Hashable, Mapping
from typing import Any

from ._log_context import current_job
from ._net._calls import log

_MAX_REMEMBERED = 10_000
_FOR_EACH_JOB = ("unread_signals", "failure_stays", "sends_dropped", "stop_ignored", "stop_after_commit", "already_stopped")
_given: set[Hashable] = set()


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


def log_node_warnings(response: Mapping[str, Any], queue: str, job: str) -> None:
    """Logs the warnings in the response to a write."""
    for warning in response.get("Warnings", ()):
        code, detail = warning["Code"], warning["Detail"]
        text = f"Job {job} in {queue}: {code}: {detail}"
        if any(name not in detail for name in warning.get("Names", ())):
            text += f" ({', '.join(warning['Names'])})"
        if code == "job_stopped":
            log.info("%s", text)
        elif code in _FOR_EACH_JOB:
            log.warning("%s", text)
        else:
            warn_once(text, (queue, code))
