"""JSON has only the offset of a datetime, and not even that of a time with a ZoneInfo. So the notes name their zones."""

from collections.abc import Callable, Iterable
from datetime import datetime, time
from typing import Any
from zoneinfo import ZoneInfo

from .._errors import invalid
from ._notes import Skipped, parts_of
from ._plain import SCALARS


def zone_of(value: Any) -> list[Any] | None:
    """Returns the name of the zone, and for a datetime also its fold."""
    if isinstance(value, datetime | time) and isinstance(value.tzinfo, ZoneInfo) and value.tzinfo.key:
        return [value.tzinfo.key, value.fold] if isinstance(value, datetime) else [value.tzinfo.key]
    return None


def _places(value: Any) -> Iterable[tuple[Any, Any]]:
    """Members of sets and keys of dicts have no position, so their text names them."""
    keys = value if isinstance(value, set | frozenset | dict) else ()
    return [*parts_of(value), *((f"key {key}", key) for key in keys if isinstance(key, datetime | time))]


def zones_in(value: Any, skipped: Skipped) -> Any:
    """Returns a tree like the value, whose leaves come from zone_of."""
    parts = [(key, part) for key, part in _places(value) if type(part) not in SCALARS and key not in skipped.get(type(value), ())]
    return zone_of(value) or {str(key): inner for key, part in parts if (inner := zones_in(part, skipped))}


def check_without_notes(text: str, what: str) -> None:
    """Call it for JSON that travels alone. A datetime then keeps its instant, but a time would be naive."""
    todo = [getattr(text, "notes", {}).get("zones", {})]
    while todo:
        if isinstance(tree := todo.pop(), dict):
            todo += tree.values()
        elif len(tree) == 1:
            advice = "Use a naive time, and another field for the name of the zone."
            raise invalid(f"A time in the {what} would arrive without its time zone. {advice}", f"invalid_{what}")


def with_zones(value: Any, tree: Any) -> Any:
    """Returns a value that was just read, with its zones. Raises ValueError for an unknown one."""
    return with_leaves(value, tree, _zoned)


def _zoned(value: Any, zone: list[Any]) -> Any:
    if not isinstance(value, datetime | time):
        return value
    try:
        zoned = value.replace(tzinfo=ZoneInfo(zone[0]), fold=int(zone[1:] == [1]))
    except LookupError, TypeError, OSError:
        raise ValueError("This machine does not know a time zone of the value. Install or update tzdata.") from None
    # A serializer, a validator or an operator can have changed the time, also into the hour that comes twice.
    return next((one for one in (zoned, zoned.replace(fold=1 - zoned.fold)) if one.utcoffset() == value.utcoffset()), value)


def with_leaves(value: Any, tree: Any, restore: Callable[[Any, list[Any]], Any]) -> Any:
    """Replaces each part of a value that was just read, for which the tree has a list."""
    if isinstance(tree, list):
        return restore(value, tree)
    if not tree or not isinstance(tree, dict):
        return value
    if isinstance(value, set | frozenset):
        return type(value)(with_leaves(one, tree.get(f"key {one}"), restore) for one in value)
    parts = [(key, with_leaves(part, tree.get(str(key)), restore)) for key, part in parts_of(value)]
    if isinstance(value, dict):
        value.clear()
        for key, part in parts:
            value[with_leaves(key, tree.get(f"key {key}"), restore)] = part
    elif isinstance(value, list | tuple):
        return getattr(value, "_make", type(value))(part for _, part in parts)
    else:
        for name, part in parts:
            object.__setattr__(value, name, part)  # The class can be frozen.
    return value
