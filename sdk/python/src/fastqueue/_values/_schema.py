"""Turns JSON values into the types of annotations, and checks them on the way."""

import dataclasses
import enum
import json
import sys
import types
import typing
from collections.abc import Callable, Mapping, Sequence
from contextvars import ContextVar
from datetime import date, time
from decimal import Decimal
from typing import Any
from uuid import UUID

from .._errors import invalid

Reader = Callable[[Any, str], Any]  # gets a value and its path, and raises ValueError

_JSON_NAMES = {str: "a string", int: "a whole number", float: "a number", bool: "true or false", list: "a list", dict: "an object"}

# Set only during read_with_decimals: the digits of each float, by the id of the object.
_digits: ContextVar[dict[int, str]] = ContextVar("digits")


def read_with_decimals(read: Reader, text: str, path: str) -> Any:
    """Reads a text whose Decimals may be numbers, as Java and Go write them, with all their digits.

    It is for a text that does not fit otherwise, so that 1.5 stays a float in `Decimal | float`.
    """
    digits: dict[int, str] = {}

    def parse_float(token: str) -> float:
        number = float(token)
        digits[id(number)] = token
        return number

    before = _digits.set(digits)
    try:
        return read(json.loads(text, parse_float=parse_float), path)
    finally:
        _digits.reset(before)


def _decimal(value: Any) -> Decimal:
    if type(value) in (int, float) and (digits := _digits.get(None)) is not None:
        return Decimal(value if type(value) is int else digits.get(id(value), value))
    return Decimal(_expect(value, str, ""))


def _expect(value: Any, kind: type, path: str) -> Any:
    if type(value) is kind:
        return value
    if (kind is float and type(value) is int and abs(value) < 1e308) or (kind is int and type(value) is float and value.is_integer()):
        return kind(value)
    raise ValueError(f"{path} must be {_JSON_NAMES.get(kind, 'null')}, but is {_JSON_NAMES.get(type(value), 'null')}")


def reader_for(hint: Any, records: dict[Any, Reader]) -> Reader:
    """Returns the reader of a type. records has those of the classes so far, which can contain themselves."""
    hint = type(None) if hint is None else getattr(hint, "__supertype__", hint)
    origin, arguments = typing.get_origin(hint) or hint, typing.get_args(hint)
    if hint in (Any, object):
        return lambda value, path: value
    if hint in (str, int, float, bool, type(None)):
        return lambda value, path: _expect(value, hint, path)
    if hasattr(hint, "model_validate_json"):
        return _model(hint)
    if origin is typing.Literal:
        return _converted(lambda value: arguments[arguments.index(value)], f"one of {arguments}")
    if isinstance(hint, enum.EnumType):
        return _converted(hint, f"a value of {hint.__name__}")
    if hint is Decimal:
        return _converted(_decimal, "a Decimal as a string")
    if hint is UUID or hasattr(hint, "fromisoformat"):  # fake clocks have their own classes
        parse = getattr(hint, "fromisoformat", hint)
        return _converted(lambda value: parse(_expect(value, str, "")), f"a {hint.__name__} as a string")
    if dataclasses.is_dataclass(hint) or hasattr(hint, "__required_keys__"):  # is_typeddict misses those of typing_extensions
        return records.get(hint) or _record(hint, records)
    if origin in (typing.Union, types.UnionType):
        any_of = _any_of([(reader_for(argument, records), _field_names(argument)) for argument in arguments])
        exact = [kind for kind in arguments if kind in (int, float)]  # each would also take the other
        return (lambda value, path: value if type(value) in exact else any_of(value, path)) if len(exact) == 2 else any_of
    if origin is tuple and arguments and arguments[-1] is not ...:
        return _tuple([reader_for(argument, records) for argument in arguments])
    if origin in (list, tuple, set, frozenset, Sequence):
        item, make = reader_for(arguments[0] if arguments else Any, records), list if origin is Sequence else origin
        return lambda value, path: make(item(v, f"{path}[{i}]") for i, v in enumerate(_expect(value, list, path)))
    if origin in (dict, Mapping) and arguments[:1] in ((), (str,)):
        item = reader_for(arguments[1] if arguments else Any, records)
        return lambda value, path: {k: item(v, f"{path}.{k}") for k, v in _expect(value, dict, path).items()}
    raise invalid(f"Jobs cannot have the type {hint}. Use JSON types and dataclasses, or a Pydantic model for anything else.")


def _converted(convert: Callable[[Any], Any], wanted: str) -> Reader:
    def read(value: Any, path: str) -> Any:
        try:
            return convert(value)
        except (ValueError, ArithmeticError):
            raise ValueError(f"{path} must be {wanted}") from None

    return read


def _model(model: Any) -> Reader:
    return lambda value, path: model.model_validate_json(json.dumps(value))  # strict models accept times only in JSON


def _field_names(hint: Any) -> set[str]:
    return set(getattr(hint, "__dataclass_fields__", None) or getattr(hint, "model_fields", None) or getattr(hint, "__annotations__", ()))


def _any_of(choices: list[tuple[Reader, set[str]]]) -> Reader:
    """Classes ignore unknown fields, so the one whose fields match best comes first."""

    def read(value: Any, path: str) -> Any:
        reasons, given = [], set(value) if isinstance(value, dict) else None
        for reader, _ in choices if given is None else sorted(choices, key=lambda c: (len(given - c[1]), len(c[1] - given))):
            try:
                return reader(value, path)
            except ValueError as error:
                reasons.append(str(error))
        raise ValueError("; or ".join(reasons))

    return read


def _tuple(readers: list[Reader]) -> Reader:
    def read(value: Any, path: str) -> Any:
        if len(_expect(value, list, path)) != len(readers):
            raise ValueError(f"{path} must have {len(readers)} elements")
        return tuple(reader(value[i], f"{path}[{i}]") for i, reader in enumerate(readers))

    return read


def _record(kind: Any, records: dict[Any, Reader]) -> Reader:
    """Unknown fields are ignored, so that producers can be deployed before their workers."""

    def read(value: Any, path: str) -> Any:
        if missing := required - _expect(value, dict, path).keys():
            raise ValueError(f"{path}.{min(missing)} is missing")
        return kind(**{name: reader(value[name], f"{path}.{name}") for name, reader in fields.items() if name in value})

    records[kind] = read
    try:
        hints = typing.get_type_hints(kind, localns={kind.__name__: kind})
    except NameError as error:
        advice = "Define or import it at the top level of the module, and not under TYPE_CHECKING."
        raise invalid(f"Cannot read the annotations of {kind.__name__}: {error}. {advice}") from None
    if dataclasses.is_dataclass(kind):
        own = [field for field in dataclasses.fields(kind) if field.init]
        hints = {field.name: hints[field.name] for field in own}
        required = {field.name for field in own if field.default is field.default_factory is dataclasses.MISSING}
    else:
        # With postponed annotations, __required_keys__ misses these marks.
        marks = {name: typing.get_origin(hint) for name, hint in typing.get_type_hints(kind, None, {kind.__name__: kind}, True).items()}
        required = {
            name
            for name in marks
            if marks[name] is typing.Required or (name in kind.__required_keys__ and marks[name] is not typing.NotRequired)
        }
    fields = {name: reader_for(hint, records) for name, hint in hints.items()}
    return read


class SavedAsId:
    """The base of job handles, which a step can return."""

    id: str
    duplicate: bool


def plain_or_id(value: Any) -> Any:
    if not isinstance(value, SavedAsId):
        return plain(value)
    if not value.id and not value.duplicate:
        raise TypeError("the handle of a key has no ID before its first status()")
    return value.id


def _dump(model: Any, **options: bool) -> Any:
    dumped = model.model_dump(mode="json", by_alias=True, **options)
    mock = sys.modules.get("unittest.mock")
    if mock and isinstance(dumped, mock.NonCallableMock):  # it would dump another mock, without end
        raise TypeError(f"JSON has no {type(model).__name__}")
    return dumped


def plain_round_trip(value: Any) -> Any:
    """For a model that rejects its usual form, which has computed fields and parsed Json fields."""
    if hasattr(value, "model_dump"):
        return _dump(value, round_trip=True)
    return plain_or_id(value)


def plain(value: Any) -> Any:
    """Returns what stands for a value in JSON."""
    if hasattr(value, "model_dump"):
        return _dump(value)
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, UUID | Decimal):
        return str(value)
    if isinstance(value, enum.Enum):
        return value.value
    if isinstance(value, set | frozenset):
        return list(value)
    raise TypeError(f"JSON has no {type(value).__name__}")
