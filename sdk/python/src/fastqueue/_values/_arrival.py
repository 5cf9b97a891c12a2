"""Compares a typed value with what its reader gets. Errors name no values, which can be secret."""

import dataclasses
import math
import types
import typing
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, NoReturn

from .._errors import invalid
from .._hints import field_hints
from ._plain import SCALARS, SavedAsId

Path = tuple[Any, ...]  # the name and the type of the whole value, and then keys and indexes

ASTERISKS = "**********"  # what Pydantic writes for a secret
_AS_ASTERISKS = "arrive as asterisks. Give the field a serializer, or use str"
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_SEQUENCES = (list, tuple, deque)
_SETS = (set, frozenset)
_UNTYPED = (Any, object, dict, list, tuple, Mapping, Sequence)  # without arguments, they say nothing about their parts


def is_equal(sent: Any, read: Any) -> bool:
    try:
        return bool(sent == read)
    except Exception:  # such as for an array of NumPy
        return False


def check_arrival(sent: Any, read: Any, path: Path, is_exact: bool) -> None:
    """Raises InvalidError for a part that has its declared type, and would arrive changed.

    Unless `is_exact`, a part of another type is converted, such as a dict to a dataclass, and undeclared fields are left out.
    The parts of a payload or result that have no type are JSON by contract.
    """
    if hasattr(sent, "get_secret_value") and not is_equal(sent, read) and sent.get_secret_value() != read:
        _reject(path, _AS_ASTERISKS)
    if isinstance(sent, Iterator) or (isinstance(sent, float) and not math.isfinite(sent) and read is None):
        _reject(path, "not arrive, because JSON has no iterators, NaN or infinity")
    if isinstance(sent, _SEQUENCES) and isinstance(read, _SEQUENCES) and len(sent) == len(read):
        for i, (before, after) in enumerate(zip(sent, read, strict=True)):
            check_arrival(before, after, (*path, i), is_exact)
    elif _is_record(sent) and _is_record(read):
        _check_record(sent, read, path, is_exact)
    elif isinstance(sent, Mapping) and isinstance(read, Mapping):
        if sent.keys() != read.keys() and len(sent) == len(read) and _is_untyped(path, of_keys=True):
            read = dict(zip(sent, read.values(), strict=True))
        for key, before in sent.items():
            if key in read:
                check_arrival(before, read[key], (*path, key), is_exact)
            elif is_exact or {dict, Mapping, Any, ...} & set(_kinds_at(path)):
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


def retyped_parts(sent: Any, read: Any, describe: Callable[[Any], list[Any]]) -> Any:
    """Returns a tree like the value, which describes each part that has arrived with another type or other keys."""
    before, after = (dict(enumerate(one)) if isinstance(one, list | tuple) else _parts(one) for one in (sent, read))
    if type(sent) is not type(read) or before.keys() != after.keys() or (isinstance(sent, _SETS) and sent != read):
        return describe(sent)
    return {str(key): inner for key, part in before.items() if (inner := retyped_parts(part, after[key], describe))}


def _members(value: Any) -> Iterator[Any]:
    """Yields a value and all that is inside it."""
    yield value
    for part in value if isinstance(value, _SEQUENCES + _SETS) else _parts(value).values():
        yield from _members(part)


def _has_secret(value: Any) -> bool:
    return any(hasattr(one, "get_secret_value") for one in _members(value))


def _has_serializer(kind: Any, name: str) -> bool:
    if not (own := getattr(kind, "__pydantic_decorators__", None)):
        return False
    notes = getattr(kind.__pydantic_fields__.get(name), "metadata", ())
    is_annotated = any(type(one).__name__ in ("PlainSerializer", "WrapSerializer") for one in notes)
    return is_annotated or any({name, "*"} & set(one.info.fields) for one in own.field_serializers.values())


def _is_settled(read: Any, name: str) -> bool:
    """Reports whether a second trip keeps a field, as after rounding. A serializer that turns euros into cents has changed its meaning."""
    try:
        again = read.__pydantic_validator__.validate_json(read.__pydantic_serializer__.to_json(read, by_alias=True))
    except ValueError:
        return False
    return is_equal(getattr(again, name, None), getattr(read, name, None))


def _check_record(sent: Any, read: Any, path: Path, is_exact: bool) -> None:
    if sent.__class__ is not type(read) and (is_exact or not isinstance(sent, type(read)) or sent.__class__ in _kinds_at(path)):
        _reject(path, f"arrive as {type(read).__name__}. In a union, give each class a Literal field with its name")
    before = _parts(sent)
    for name, after in _parts(read).items():
        if name not in getattr(read, "model_fields_set", (name,)) and not is_equal(before.get(name), after):
            _reject((*path, name), "arrive as its default. Use the same alias for serialization and validation")
        part = before.get(name, after)
        may_round = _has_serializer(type(read), name) and not _has_secret(part) and _is_settled(read, name)
        if not (may_round and list(map(type, _members(part))) == list(map(type, _members(after)))):
            check_arrival(part, after, (*path, name), is_exact)


def _check_unequal(sent: Any, read: Any, path: Path, is_exact: bool) -> None:
    if isinstance(sent, datetime) and isinstance(read, datetime) and sent.tzinfo and read.tzinfo and sent - _EPOCH == read - _EPOCH:
        return  # == fails in the hour that comes twice.
    if _is_untyped(path):
        if _has_secret(sent) and ASTERISKS in repr(read):
            _reject(path, _AS_ASTERISKS)
    elif type(sent) is type(read) or {type(sent), type(read)} == {int, float}:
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


def _is_untyped(path: Path, *, of_keys: bool = False) -> bool:
    """The value of a step must not change even there, because the same handler continues with it."""
    hints = _hints_at(path)
    if of_keys:
        mappings = [hint for hint in hints if (typing.get_origin(hint) or hint) in (Any, object, dict, Mapping)]
        hints = [(*typing.get_args(hint), Any)[0] for hint in mappings] or [...]
    return path[0] != "value" and all(hint in (Any, object) for hint in hints)


def _hints_at(path: Path) -> list[Any]:
    """An ellipsis stands for an unknown hint."""
    hints = list(_choices(path[1]))
    for step in path[2:]:
        hints = [choice for hint in hints for choice in _choices(_hint_inside(hint, step))]
    return hints or [...]


def _kinds_at(path: Path, value: Any = None) -> Iterator[Any]:
    """Yields the classes that the hints allow at a path. A Literal counts only if it has the value, and a TypedDict only for a dict."""
    for hint in _hints_at(path):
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
    elif type(hint).__name__ == "TypeAliasType":
        yield from _choices(hint.__value__)
    elif hint is not type(None):
        yield getattr(hint, "__supertype__", hint)


def _hint_inside(hint: Any, step: Any) -> Any:
    """Returns NoneType if a value of this hint has no such part, as for the other choices of a union."""
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    is_other = origin in (*_SEQUENCES, Sequence) if isinstance(step, str) else origin is dict and arguments[:1] == (str,)
    if is_other or origin is typing.Literal:
        return type(None)
    if origin is tuple and arguments and ... not in arguments:
        return dict(enumerate(arguments)).get(step, type(None))
    if arguments:
        return arguments[0 if origin is tuple else -1]
    is_open = (origin or hint) in _UNTYPED or getattr(hint, "model_config", {}).get("extra") == "allow"
    fields = field_hints(hint)
    return (fields | dict(enumerate(fields.values())) if hasattr(hint, "_fields") else fields).get(step, Any if is_open else type(None))
