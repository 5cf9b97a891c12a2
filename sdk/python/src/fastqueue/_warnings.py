"""Warnings about mistakes that would otherwise be repeated for each job."""

from collections.abc import Hashable

from ._net._calls import log

_MAX_REMEMBERED = 10_000
_given: set[Hashable] = set()


def warn_once(text: str, topic: Hashable = None) -> None:
    """Logs only the first warning about a topic, which by default is the text."""
    topic = text if topic is None else topic
    if topic not in _given:
        if len(_given) >= _MAX_REMEMBERED:
            _given.clear()
        _given.add(topic)
        log.warning("%s", text)
