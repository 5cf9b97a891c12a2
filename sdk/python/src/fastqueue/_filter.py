"""The conditions of a search."""

import json
from collections.abc import Mapping
from datetime import datetime
from typing import Literal, TypedDict

from ._errors import invalid
from ._message import timestamp
from ._pages import Fields, condition
from ._settings import check_names
from ._status import JobState


class JobFilter(TypedDict, total=False):
    """A job must meet all conditions. None or an empty value is an error, so that it never selects other customers' jobs."""

    group: str
    """The group of the job. Default: any."""
    attributes: Mapping[str, str]
    """Attributes that the job has with these values. Those in the `labels` of a queue have an index. Default: any."""
    state: JobState | Literal["open", "finished", "any"]
    """The state of the job. "finished" is done, cancelled or expired, and "open" is every other state. Default: any."""
    prefix: str
    """The beginning of the name of the queue, such as "shop." for an App. Default: all queues."""
    text: str
    """A part of the payload as it is stored, with the same upper and lower case. Default: any."""
    error: str
    """The beginning of the newest error. Default: any."""
    set: str
    """The name of the set that the job has joined. Default: any."""
    min_attempts: int
    """The least number of attempts, from 1. Default: any."""
    sent_after: datetime
    """The job was sent at this time or later. It needs a time zone. Default: any."""
    sent_before: datetime
    """The job was sent before this time. It needs a time zone. Default: any."""


def query_of(given: JobFilter) -> Fields:
    check_names(given, JobFilter)
    fields = {"MessageGroupId" if name == "group" else name.title().replace("_", ""): _value(name, value) for name, value in given.items()}
    query = {"prefix": fields.pop("Prefix")} if "prefix" in given else {}
    return query | ({"filter": json.dumps(fields)} if fields else {})


def _value(name: str, value: object) -> object:
    if name in ("sent_after", "sent_before"):
        return timestamp(name, value)
    if name == "min_attempts":
        if type(value) is not int or value < 1:
            raise invalid(f"min_attempts must be a whole number from 1, but is {value!r:.200}.")
        return value
    if name == "attributes":
        if not isinstance(value, Mapping) or not value:
            raise invalid(f"attributes must be a dict that is not empty, but is {value!r:.200}.")
        return {condition("name of an attribute", key): condition(f"attributes[{key!r}]", text) for key, text in value.items()}
    return condition(name, value)
