"""Compares a typed value with what its reader gets. Errors name no values, which can be secret."""

import dataclasses
import json
import types
import typing
from collections import deque
from collections.abc import Iterator, Mapping
from contextlib import suppress
from datetime import date, datetime, time
from functools import lru_cache
from typing import Any, NamedTuple
from uuid import UUID

from ._schema import SavedAsId, plain

Path = tuple[Any, ...]  # the name and the type of the whole value, and then keys and indexes

_SCALARS: frozenset[type] = frozenset((str, int, float, bool, type(None)))
_SEQUENCES = (list, tuple, deque)
_MAPPINGS = (dict, Mapping)
_ASTERISKS = "**********"  # what Pydantic writes for a secret
_AS_ASTERISKS = "arrive as asterisks. Give the field a serializer, or use str"


class Change(NamedTuple):
    """A part of a value that the reader gets in another form."""

    path: Path
    how: str
    destroys: bool = False  # False for a usual conversion to JSON, such as a UUID as its text

    def __str__(self) -> str:
        steps = "".join(f".{step}" if isinstance(step, str) else f"[{step}]" for step in self.path[2:])
        return f"{self.path[0]}{steps} would {self.how}."


def find_changes(sent: Any, read: Any, path: Path) -> list[Change]:
    """Returns the parts of a value that have their declared type, and would arrive changed.

    A value of another type, such as a dict for a dataclass, may be converted to the declared one.
    """
    changes: list[Change] = []
    with suppress(Exception):  # from the methods of the user's classes
        _compare(sent, read, path, changes)
        if changes and _masks_a_secret(sent, read):  # also inside a part whose class has changed
            changes.append(Change(path, "have a secret " + _AS_ASTERISKS, destroys=True))
    return changes


def find_conversions(value: Any, path: Path) -> Iterator[Change]:
    """Yields the parts that are no JSON types. It calls no method of the user's classes.

    The text of an ID works like the ID, and that of a time raises an error when it is used as one.
    The text of a Decimal is reported, because 2 * "9.50" is silently wrong.
    """
    kind = type(value)
    if issubclass(kind, dict):
        for key, part in dict.items(value):
            if not isinstance(key, str):
                yield Change(path, f"arrive with keys that are str, but has {type(key).__name__}")
            yield from find_conversions(part, (*path, key))
    elif kind in (list, tuple):
        for i, part in enumerate(value):
            yield from find_conversions(part, (*path, i))
    elif not issubclass(kind, (*_SCALARS, list, tuple, UUID, date, time, SavedAsId)):
        yield Change(path, f"arrive as plain JSON, but is {kind.__name__}")


def _compare(sent: Any, read: Any, path: Path, changes: list[Change]) -> None:
    if type(sent) in _SCALARS and type(read) in _SCALARS and sent == read:
        return
    if isinstance(sent, _SEQUENCES) and isinstance(read, _SEQUENCES) and len(sent) == len(read):
        for i, (before, after) in enumerate(zip(sent, read, strict=True)):
            _compare(before, after, (*path, i), changes)
    elif (fields := _fields(sent.__class__)) is not None and _fields(read.__class__) is not None:
        _check_record(sent, read, fields, path, changes)
    elif isinstance(sent, _MAPPINGS) and isinstance(read, _MAPPINGS):
        for key, before in sent.items():
            if key in read:
                _compare(before, read[key], (*path, key), changes)
            else:
                _check_lost_key(sent, read, (*path, key), changes)
    elif not _is_equal(sent, read) and not isinstance(sent, SavedAsId):
        _check_conversion(sent, read, path, changes)


def _check_lost_key(sent: Mapping[Any, Any], read: Mapping[Any, Any], path: Path, changes: list[Change]) -> None:
    key, advice = path[-1], "Use keys that are str, and that the type has"
    text = json.dumps(key) if type(key) in _SCALARS and not isinstance(key, str) else str(key)
    if text in read:
        changes.append(Change(path, f"not arrive under this key, but under its text. {advice}", destroys=text in sent))
        _compare(sent[key], read[text], path, changes)
    else:
        changes.append(Change(path, f"not arrive. {advice}"))


def _leaves(value: Any) -> Iterator[Any]:
    parts = value if isinstance(value, (*_SEQUENCES, set, frozenset)) else _parts(value).values()
    for part in parts:
        yield from _leaves(part)
    if not parts:
        yield value


def _masks_a_secret(sent: Any, read: Any) -> bool:
    if not any(hasattr(leaf, "get_secret_value") for leaf in _leaves(sent)):
        return False
    texts = (leaf.get_secret_value() if hasattr(leaf, "get_secret_value") else leaf for leaf in _leaves(read))
    return any(isinstance(text, str | bytes) and _ASTERISKS in repr(text) for text in texts)


@lru_cache(1024)
def _fields(kind: Any) -> tuple[str, ...] | None:
    """Returns the fields of a dataclass or model that must arrive."""
    if dataclasses.is_dataclass(kind):
        return tuple(field.name for field in dataclasses.fields(kind) if field.init or field.compare)
    if hasattr(kind, "model_fields"):
        return tuple(name for name, field in kind.model_fields.items() if not field.exclude)
    return None


def _check_record(sent: Any, read: Any, fields: tuple[str, ...], path: Path, changes: list[Change]) -> None:
    if not isinstance(sent, type(read)):
        advice = "In a union, give each class a Literal field with its name"
        changes.append(Change(path, f"arrive as {type(read).__name__}. {advice}", destroys=True))
        return
    given = getattr(read, "model_fields_set", None)
    for name in fields:
        before, after = getattr(sent, name, ...), getattr(read, name, ...)
        if after is ... and before is not ...:
            advice = f"Declare the type {type(sent).__name__}, or a union with it"
            changes.append(Change((*path, name), f"not arrive. {advice}"))
        elif given is None or name in given:
            _compare(before, after, (*path, name), changes)
        elif not _is_equal(before, after):
            advice = "Use the same alias for serialization and validation"
            changes.append(Change((*path, name), f"arrive as its default. {advice}", destroys=True))
    if given is not None and sent.model_extra:
        _compare(sent.model_extra, read.model_extra or {}, path, changes)


def _is_equal(sent: Any, read: Any) -> bool:
    """For a class that cannot compare its values, the same class is enough."""
    try:
        if sent == read:
            return True
        if isinstance(sent, datetime) and isinstance(read, datetime):
            return sent.isoformat() == read.isoformat()  # == fails in the hour that comes twice
        both_nan = sent != sent and read != read
        return type(sent) is type(read) and (both_nan or sent.__class__.__eq__ is object.__eq__)
    except Exception:  # such as an array of NumPy
        return type(sent) is type(read)


def _check_conversion(sent: Any, read: Any, path: Path, changes: list[Change]) -> None:
    if hasattr(sent, "get_secret_value"):
        if sent.get_secret_value() != read:
            changes.append(Change(path, _AS_ASTERISKS, destroys=True))
    elif type(sent) is type(read) or {type(sent), type(read)} == {int, float}:
        how = "arrive with another value. Check its type, serializer and validator"
        changes.append(Change(path, how, destroys=_masks_a_secret(sent, read)))
    elif _is_declared(sent, path):
        advice = "Convert it, or declare its type without Any or a union of types with the same JSON"
        how = f"arrive as {type(read).__name__}, but is {type(sent).__name__}. {advice}"
        changes.append(Change(path, how, destroys=_loses_text(sent, read)))
    else:
        before, after = _parts(sent), _parts(read)
        for name in before.keys() & after.keys():
            if type(before[name]) not in (*_SCALARS, list, dict):  # validators may change raw input
                _compare(before[name], after[name], (*path, name), changes)


def _loses_text(sent: Any, read: Any) -> bool:
    """Reports whether a text becomes a value that has another text, as "00710" becomes 710."""
    if not isinstance(sent, str) or isinstance(read, date | time | UUID):  # those have several spellings
        return False
    try:
        return bool(plain(read) != sent)
    except TypeError:
        return str(read) != sent


def _parts(value: Any) -> Mapping[str, Any]:
    if isinstance(value, dict):
        return value
    return {name: getattr(value, name, None) for name in _fields(value.__class__) or ()}


def _is_declared(value: Any, path: Path) -> bool:
    """Reports whether the annotations allow the class of a value at its path."""
    hints = list(_choices(path[1]))
    for step in path[2:]:
        hints = [choice for hint in hints for choice in _choices(_hint_inside(hint, step))]
    for hint in hints:
        kind = dict if hasattr(hint, "__required_keys__") else typing.get_origin(hint) or hint
        if kind is typing.Literal:
            if value in typing.get_args(hint):
                return True
        elif kind is Any or not isinstance(kind, type) or isinstance(value, kind):
            return True
    return False


def _choices(hint: Any) -> Iterator[Any]:
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if origin in (typing.Union, types.UnionType, typing.Annotated):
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
    return _annotations(hint).get(step, Any)


@lru_cache(1024)
def _annotations(kind: Any) -> dict[str, Any]:
    if hasattr(kind, "model_fields"):
        return {name: field.annotation for name, field in kind.model_fields.items()}
    try:
        return typing.get_type_hints(kind, localns={kind.__name__: kind})
    except (AttributeError, NameError, TypeError):
        return {}
