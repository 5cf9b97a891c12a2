"""The options on_rollback and commit. The cluster enforces their rules."""

from typing import Any, NamedTuple

from .. import _tracing
from .._errors import InvalidError, invalid
from .._message import Message, entry
from .._operations import QueueCalls, checked_name
from .._step import OnRollback
from .._values._codec import Codec, utf8_size
lazy from ._flow import Flow

_MAX_PAYLOAD_BYTES = 256 << 10


class RollbackOptions(NamedTuple):
    on_rollback: OnRollback | None = None
    commit: bool = False


class Rollback:
    """What a run knows about the compensations and the commit of its job."""

    def __init__(self) -> None:
        self.has_compensation = False
        self.commit: str | None = None
        """The step or call whose commit has begun, unless it has given up."""
        self.options: dict[str, RollbackOptions] = {}
        """Of each step and call that this run has reached."""

    def note(self, name: str, has_compensation: bool, is_commit: bool) -> None:
        self.has_compensation |= has_compensation
        if is_commit:
            self.commit = name


def rollback_fields(flow: Flow, noun: str, name: str) -> dict[str, Any]:
    """Returns what the options add to a try or a call, or ends the run."""
    on_rollback, commit = flow.rollback.options[name]
    fields: dict[str, Any] = {"Commit": True} if commit else {}
    if not isinstance(commit, bool):
        flow.reject(f'commit of {noun} "{name}" must be True or False, but is {commit!r:.200}')
    if on_rollback is not None:
        try:
            fields["OnRollback"] = compensation(on_rollback)
        except InvalidError as error:
            flow.reject(f'on_rollback of {noun} "{name}" is not valid: {error}')
    return fields


def payloads_of(target: object) -> Codec:
    return target._payloads if isinstance(target, QueueCalls) else Codec("payload")


def compensation(given: OnRollback) -> dict[str, Any]:
    if not (isinstance(given, tuple | list) and len(given) == 2 and isinstance(given[0], QueueCalls | str)):
        raise invalid(f"It takes a declared job or a queue, and a payload, as in (refund, key), but is {given!r:.200}.")
    target, data = given
    data, options = (data.data, data.options) if isinstance(data, Message) else (data, {})
    body = payloads_of(target).encode(data)
    if (size := utf8_size(body, "payload")) > _MAX_PAYLOAD_BYTES:
        raise invalid(f"The payload has {size} bytes, and the limit is {_MAX_PAYLOAD_BYTES}.")
    if any(options.get(name) for name in ("at", "key", "if_exists", "set")):
        raise invalid("A compensation takes no key, if_exists, set or at.")
    if isinstance(target, QueueCalls):
        options = target._options(data, options, is_child=True)
        target = target.name
    fields = {"Queue": checked_name("queue", target), **entry(body, options)}
    _tracing.inject([fields])
    return fields
