"""Compares a typed value with what its reader gets. Errors name no values, which can be secret."""

import dataclasses
import math
import types
import typing
from collections import deque
from collections.abc import Iterator, Mapping
from datetime import datetime
from typing import Any, NoReturn

from .._errors import invalid
from .._hints import field_hints
from ._plain import SCALARS, SavedAsId

Path = tuple[Any, ...]  # the name and the type of the whole value, and then keys and indexes

ASTERISKS = "**********"  # what Pydantic writes for a secret
_SEQUENCES = (list, tuple, deque)
_SETS = (set, frozenset)


def is_equal(sent: Any, read: Any) -> bool:
    try:
        return bool(sent == read)
    except Exception:  # such as for an array of NumPy
        return False


def check_arrival(sent: Any, read: Any, path: Path, is_exact: bool) -> None:
    """Raises InvalidError for a part that has its declared type, and would arrive changed.

    Unless `is_exact`, a part of another type is converted, such as a dict to a dataclass, and undeclared fields are left out.
    """
    if hasattr(sent, "get_secret_value") and not is_equal(sent, read) and sent.get_secret_value() != read:
        _reject(path, "arrive as asterisks. Give the field a serializer, or use str")
    if isinstance(sent, Iterator) or (isinstance(sent, float) and not math.isfinite(sent) and read is None):
        _reject(path, "not arrive, because JSON has no iterators, NaN or infinity")
    if isinstance(sent, _SEQUENCES) and isinstance(read, _SEQUENCES) and len(sent) == len(read):
        for i, (before, after) in enumerate(zip(sent, read, strict=True)):
            check_arrival(before, after, (*path, i), is_exact)
    elif _is_record(sent) and _is_record(read):
        _check_record(sent, read, path, is_exact)
    elif isinstance(sent, Mapping) and isinstance(read, Mapping):
        for key, before in sent.items():
            if key in read:
                check_arrival(before, read[key], (*path, key), is_exact)
            elif is_exact or {dict, Mapping, Any} & set(_kinds_at(path)):
                _reject((*path, key), "not arrive under this key. Declare the type of the keys, as in dict[int, str]")
    elif not is_equal(sent, read) and not isinstance(sent, SavedAsId):
        _check_unequal(sent, read, path, is_exact)


def _reject(path: Path, how: str) -> NoReturn:
    steps = "".join(f".{step}" if isinstance(step, str) else f"[{step}]" for step in path[2:])
    raise invalid(f"{path[0]}{steps} would {how}.", f"invalid_{path[0]}")


def _is_record(value: Any) -> bool:
    return dataclasses.is_dataclass(value.__class__) or hasattr(value.__class__, "model_fields")


def _parts(value: Any) -> Mapping[Any, Any]:
    """Returns the items of a dict, or the fields of a dataclass or model that must arrive."""
    if not _is_record(value):
        return value if isinstance(value, Mapping) else {}
    if dataclasses.is_dataclass(value):
        return {one.name: getattr(value, one.name, None) for one in dataclasses.fields(value) if one.init or one.compare}
    names = [name for name, field in value.__class__.model_fields.items() if not field.exclude]
    return {name: getattr(value, name, None) for name in names} | dict(value.model_extra or {})


def _check_record(sent: Any, read: Any, path: Path, is_exact: bool) -> None:
    if sent.__class__ is not type(read) and (is_exact or not isinstance(sent, type(read)) or sent.__class__ in _kinds_at(path)):
        _reject(path, f"arrive as {type(read).__name__}. In a union, give each class a Literal field with its name")
    before = _parts(sent)
    for name, after in _parts(read).items():
        if name not in getattr(read, "model_fields_set", (name,)) and not is_equal(before.get(name), after):
            _reject((*path, name), "arrive as its default. Use the same alias for serialization and validation")
        check_arrival(before.get(name, after), after, (*path, name), is_exact)


def _check_unequal(sent: Any, read: Any, path: Path, is_exact: bool) -> None:
    if isinstance(sent, datetime) and isinstance(read, datetime) and sent.isoformat() == read.isoformat():
        return  # == fails in the hour that comes twice.
    if type(sent) is type(read) or {type(sent), type(read)} == {int, float}:
        both_nan = not is_equal(sent, sent) and not is_equal(read, read)
        if not both_nan and sent.__class__.__eq__ is not object.__eq__:
            _reject(path, "arrive with another value. Check its type, serializer and validator")
    elif is_exact or any(not isinstance(kind, type) or kind is Any or isinstance(sent, kind) for kind in _kinds_at(path, sent)):
        advice = "Convert it, or declare its type without Any or a union of types with the same JSON"
        _reject(path, f"arrive as {type(read).__name__}, but is {type(sent).__name__}. {advice}")
    elif isinstance(sent, _SEQUENCES + _SETS):
        for part in sent:  # The order of a set says nothing, so this looks only for secrets.
            if hasattr(part, "get_secret_value") and part not in read:
                check_arrival(part, None, path, is_exact)
    else:
        before, after = _parts(sent), _parts(read)
        for name in before.keys() & after.keys():
            if type(before[name]) not in (*SCALARS, list, dict):  # Validators may change raw input.
                check_arrival(before[name], after[name], (*path, name), is_exact)


def _kinds_at(path: Path, value: Any = None) -> Iterator[Any]:
    """Yields the classes that the hints allow at a path. A Literal counts only if it has the value, and a TypedDict only for a dict."""
    hints = list(_choices(path[1]))
    for step in path[2:]:
        hints = [choice for hint in hints for choice in _choices(_hint_inside(hint, step))]
    for hint in hints:
        kind = typing.get_origin(hint) or hint
        if hasattr(kind, "__required_keys__"):
            yield from [dict] if isinstance(value, dict) else []
        elif kind is not typing.Literal or value in typing.get_args(hint):
            yield kind


def _choices(hint: Any) -> Iterator[Any]:
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if origin in (typing.Union, types.UnionType, typing.Annotated, typing.Required, typing.NotRequired):
        for argument in arguments[:1] if origin is typing.Annotated else arguments:
            yield from _choices(argument)
    elif hint is not type(None):
        yield getattr(hint, "__supertype__", hint)


def _hint_inside(hint: Any, step: Any) -> Any:
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if origin is tuple and ... not in arguments:
        return dict(enumerate(arguments)).get(step, Any)
    if arguments:
        return arguments[0 if origin is tuple else -1]
    return field_hints(hint).get(step, Any)
