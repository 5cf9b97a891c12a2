"""Matches the items of a call with those that an earlier run has sent."""

import hashlib
import json
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Any

from .._errors import InvalidError, invalid
from .._message import Message
from .._values._codec import Codec
from ._flow import Entry, Flow

_ADVICE = "Results then go to the wrong items, so save the list in a step"
_MAX_COLUMNS = 32


class OneItem(list[Any]):
    """The item of job.call. No other item can get its result, so it may differ between runs."""


def as_messages(items: Iterable[Any]) -> list[Message[Any]]:
    if isinstance(items, str | bytes | dict):
        raise invalid(f"call_many takes a list of payloads, not one {type(items).__name__}. Use call.")
    if isinstance(items, set | frozenset):
        raise invalid("A set has another order in each process, so results and retries would mix up its items. Use sorted(items).")
    return [item if isinstance(item, Message) else Message(item) for item in items]


def item_hash(body: str) -> str:
    """Returns the same hash as a node."""
    return hashlib.sha256(body.encode()).hexdigest()[:16]


def _scalars(value: Any, path: tuple[object, ...] = ()) -> Iterator[tuple[tuple[object, ...], object]]:
    if isinstance(value, dict | list):
        for key, inner in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _scalars(inner, (*path, key))
    else:
        yield path, value


def _columns(bodies: list[str]) -> list[str]:
    """Returns a digest of the whole list, and one of each field that tells the items apart, with the shortest paths first.

    So if the IDs of [{"id": 1, "at": 17}, {"id": 2, "at": 17}] stay, a replay recognizes the items despite their new times.
    """
    columns: dict[tuple[object, ...], list[object]] = defaultdict(list)
    with suppress(ValueError):  # The queue takes text.
        for body in bodies:
            for path, value in _scalars(json.loads(body)):
                columns[path].append(value)
    telling = [[path, columns[path]] for path in sorted(columns, key=len) if len(set(columns[path])) == len(bodies)]
    return [item_hash(json.dumps(one)) for one in (bodies, *telling)]


def meta_of(bodies: list[str]) -> str:
    return json.dumps({"columns": _columns(bodies)[:_MAX_COLUMNS]})


def _recorded_columns(call: Entry) -> set[str] | None:
    try:
        return set(json.loads(call["Meta"])["columns"])
    except KeyError, TypeError, ValueError:
        return None


def item_body(payloads: Codec, data: object, call: Entry) -> str:
    """A call that began before Pydantic wrote typed items has the hashes of their plain JSON, as with "+00:00" instead of "Z"."""
    body, recorded = payloads.encode(data), call.get("Hashes", ())
    if recorded and payloads.has_type and item_hash(body) not in recorded:
        with suppress(InvalidError):
            return plain if item_hash(plain := Codec("payload").encode(data)) in recorded else body
    return body


def match_items(flow: Flow, call: Entry, items: Iterable[Any], payloads: Codec, *, is_stopped: bool = False) -> list[int] | None:
    """Like match_bodies. A replay needs no items, so they may be unusable by now."""
    try:
        bodies = [item_body(payloads, one.data, call) for one in as_messages(items)]
    except Exception:
        return None
    if is_stopped and sorted(map(item_hash, bodies)) != sorted(call.get("Hashes", ())):  # changed items must not prevent the clean-up
        return None
    return match_bodies(flow, call, bodies)


def _has_shifted(recorded: Sequence[str], hashes: Sequence[str]) -> bool:
    """Reports whether a known item has taken the place of another, or was pushed past the end."""
    known, appended = set(recorded), set(hashes[len(recorded) :])
    pairs = zip(recorded, hashes, strict=False)
    return any(old != new and (new in known or old in appended) for old, new in pairs)


def match_bodies(flow: Flow, call: Entry, bodies: list[str]) -> list[int] | None:
    """Returns the present position of each recorded item, or None to match them by position.

    It makes the job dead if an item could get the result of another one. The items that a retry repeats may differ.
    """
    name, recorded, hashes = call["Name"], call.get("Hashes"), list(map(item_hash, bodies))
    if not (recorded and hashes) or hashes == recorded:
        return None
    if sorted(hashes) == sorted(recorded):
        positions: dict[str, deque[int]] = defaultdict(deque)
        for position, one in enumerate(hashes):
            positions[one].append(position)
        return [positions[one].popleft() for one in recorded]
    if _has_shifted(recorded, hashes):
        flow.reject(f'the items of call "{name}" have changed and shifted since an earlier run. {_ADVICE}')
    ends, columns = flow.children[name], _recorded_columns(call)
    has_results = any(end.get("Value") not in (None, "", "null") for end in ends)
    has_changed = len(hashes) != len(recorded) or any(hashes[end["Index"]] != recorded[end["Index"]] for end in ends)
    if has_results and has_changed and columns is not None and columns.isdisjoint(_columns(bodies)):
        flow.reject(f'the items of call "{name}" have changed since an earlier run. {_ADVICE}')
    return None
