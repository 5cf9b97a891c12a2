"""Matches the items of a call with those that an earlier run has sent."""

import hashlib
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from .._errors import invalid
from .._message import Message
from .._values._codec import Codec
from ._flow import Entry, Flow

_ADVICE = "Results then go to the wrong items, so save the list in a step"


def as_messages(items: Iterable[Any]) -> list[Message[Any]]:
    if isinstance(items, str | bytes | dict):
        raise invalid(f"call_many takes a list of payloads, not one {type(items).__name__}. Use call.")
    if isinstance(items, set | frozenset):
        raise invalid("A set has another order in each process, so results and retries would mix up its items. Use sorted(items).")
    return [item if isinstance(item, Message) else Message(item) for item in items]


def item_hash(body: str) -> str:
    """Returns the same hash as a node."""
    return hashlib.sha256(body.encode()).hexdigest()[:16]


def match_items(flow: Flow, call: Entry, items: Iterable[Any], payloads: Codec, *, is_stopped: bool = False) -> list[int] | None:
    """Like match_hashes. A replay needs no items, so they may be unusable by now."""
    try:
        messages = as_messages(items)
    except Exception:
        return None
    try:
        hashes = [item_hash(payloads.encode(one.data)) for one in messages if "Hashes" in call]
    except Exception:
        hashes = []
    if is_stopped and sorted(hashes) != sorted(call.get("Hashes", ())):  # changed items must not prevent the clean-up
        return None
    return match_hashes(flow, call, len(messages), hashes, is_iterator=isinstance(items, Iterator))


def _has_shifted(recorded: Sequence[str], hashes: Sequence[str]) -> bool:
    """Reports whether a known item has taken the place of another, or was pushed past the end."""
    known, appended = set(recorded), set(hashes[len(recorded) :])
    pairs = zip(recorded, hashes, strict=False)
    return any(old != new and (new in known or old in appended) for old, new in pairs)


def match_hashes(flow: Flow, call: Entry, count: int, hashes: Sequence[str], *, is_iterator: bool = False) -> list[int] | None:
    """Returns the present position of each recorded item, or None to match them by position.

    It reports a list that has changed. Payloads that merely differ, as by a timestamp, pass, with a warning if several do and none stays.
    A correct program can get that warning and those of an order or an iterator.
    So each comes once for a queue, whatever its calls are named.
    """
    name, recorded = call["Name"], call.get("Hashes") or []
    if hashes != recorded and sorted(hashes) == sorted(recorded):
        problem = f'call "{name}" has its items in another order than in an earlier run, and its results follow the new order'
        flow.warn("call_order", "", f"{problem}. A step that is named by position can then repeat or skip an item, so sort the items")
        positions: dict[str, deque[int]] = defaultdict(deque)
        for position, one in enumerate(hashes):
            positions[one].append(position)
        return [positions[one].popleft() for one in recorded]
    count_before = len(call.get("Children", ()))
    if _has_shifted(recorded, hashes):
        flow.reject(f'the items of call "{name}" have changed and shifted since an earlier run. {_ADVICE}')
    if count_before and count != count_before:
        problem = f'call "{name}" has {count} items, but had {count_before} in an earlier run'
        flow.warn("call_items", name, f"{problem}. {_ADVICE}")
    elif is_iterator and hashes and hashes != recorded:
        problem = f'each run reads the iterator of call "{name}", and it has yielded other items than those that were sent'
        flow.warn("call_iterator", "", f"{problem}. They are dropped, so if reading them has an effect, make the list in a step")
    elif len(hashes) > 1 and recorded and set(hashes).isdisjoint(recorded):
        problem = f'none of the items of call "{name}" is the same as in an earlier run'
        flow.warn("call_items_changed", "", f"{problem}. Results go by position, so unless only a detail differs, save the list in a step")
    return None
