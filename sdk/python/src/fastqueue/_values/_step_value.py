"""The value of a step without `result`. It is saved as plain JSON, with notes that bring its types back."""

import base64
import json
from collections import Counter, OrderedDict, defaultdict
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from functools import partial
from typing import Any
from uuid import UUID
from zoneinfo import ZoneInfo

from .._errors import InvalidError
from .._hints import evaluated, signature_of
from ._arrival import ASTERISKS, is_equal, retyped_parts
from ._codec import Codec, utf8_size
from ._notes import Noted, parts_of
from ._plain import SCALARS, SavedAsId, plain, plain_or_id
from ._unsaved import NOT_RUN, Unsaved, unsaved_text
from ._zones import with_leaves, zone_of

_JSON = Codec("value")
_COLLECTIONS: dict[str, type] = {kind.__name__: kind for kind in (list, tuple, set, frozenset)}
_TEXTS: dict[str, tuple[type, Callable[[str], object]]] = {
    "datetime": (datetime, datetime.fromisoformat),  # before date, which is its base class
    "date": (date, date.fromisoformat),
    "time": (time, time.fromisoformat),
    "timedelta": (timedelta, lambda text: Codec("value", timedelta).decode(json.dumps(text))),
    "Decimal": (Decimal, Decimal),
    "UUID": (UUID, UUID),
    "bytes": (bytes, base64.b64decode),
}
_DICTS: dict[str, type] = {kind.__name__: kind for kind in (Counter, OrderedDict, defaultdict, dict, frozendict)}
_FACTORIES: dict[str, type] = _COLLECTIONS | _DICTS | {kind.__name__: kind for kind in (int, float, str, bool, Decimal)}
_RESTORED = {*_DICTS.values(), *_COLLECTIONS.values(), *(kind for kind, _ in _TEXTS.values())}


def encode_step_value(value: object, function: object) -> str:
    """The step is done, so a value that cannot be saved raises nothing. The methods of the user's classes can raise any error."""
    classes: dict[type, bool] = {}
    text = unsaved_text(type(value).__name__)
    with suppress(Exception):
        data, types = _split(value, classes)
        utf8_size(written := _JSON.encode(data), "value")
        lost = sorted(kind.__name__ for kind, is_lost in classes.items() if is_lost)
        text = Noted.of(written, types=types, lost=lost) if lost else Noted.of(written, types=types) if types else written
    with suppress(Exception):
        if classes and (codec := _hinted_codec(function)):
            with suppress(InvalidError):
                return Noted.of(codec.encode(value, is_exact=True), hinted=True)
            if is_equal(restore_step_value("", hinted := _with_untyped_parts(value, codec, is_exact=True), codec, None), value):
                return Noted.of(hinted, hinted=True)
    return text


def encode_typed_value(value: object, codec: Codec) -> str:
    """Raises InvalidError only for a value that lacks its declared type. Notes restore what the JSON alone would change."""
    try:
        return codec.encode(value)
    except InvalidError:
        if isinstance(value, NOT_RUN) or not codec.accepts(value):
            raise
    with suppress(Exception):
        return _with_untyped_parts(value, codec)
    return Noted.of(encode_step_value(value, None), own=True)  # as for `Cat | Dog`


def _with_untyped_parts(value: object, codec: Codec, *, is_exact: bool = False) -> Noted:
    """Writes the parts under Any as plain JSON, as in a payload, and notes each one that this changes."""
    text = codec.for_payloads().encode(value, is_exact=is_exact)
    return Noted.of(text, parts=retyped_parts(value, codec.decode(text), lambda part: list(_split(part, {}))))


def restore_step_value(step: str, text: Noted, codec: Codec, function: object) -> Any:
    """Raises InvalidError if the value does not fit a type that has changed. A class that no type names is an Unsaved."""
    notes, lost = text.notes, text.notes.get("lost", ())
    typed = codec if codec.has_type else _hinted_codec(function) if "hinted" in notes or lost else None
    classes = [kind for kind in typed.classes() if kind.__name__ in lost] if typed and lost else []
    has_own_types = classes or ("own" in notes and not codec.accepts(object()))
    if typed and not has_own_types and (codec.has_type or "hinted" in notes):
        join = partial(_joined, join_class=partial(_joined_class, step, typed.classes() if notes.get("parts") else ()))
        return with_leaves(typed.decode(text), notes.get("parts"), lambda _, part: join(*part))
    if "hinted" in notes:
        return _without_type(step, "of its value")
    return _joined(_JSON.decode(text), notes.get("types"), partial(_joined_class, step, classes))


def for_compensation(text: str, value: object) -> str:
    """A compensation does not know the classes of a value. So this notes the types of the fields that JSON writes as strings."""
    with suppress(Exception):
        if fields := _string_types(value):
            return Noted.of(text, strings=fields)
    return text


def _string_types(value: Any) -> Any:
    if isinstance(value, date | time | timedelta | Decimal | UUID):
        return [_split(value, {})[1]]
    parts = parts_of(value.model_dump(by_alias=True) if hasattr(value, "model_fields_set") else value)
    return {str(key): inner for key, part in parts if (inner := _string_types(part))}


def without_classes(data: Any, text: str) -> Any:
    """Restores the types in the JSON of a step, but leaves each object of the user's classes a dict."""
    notes, join = getattr(text, "notes", {}), partial(_joined, join_class=lambda fields, _: fields)

    def restore(part: Any, types: list[Any]) -> Any:
        with suppress(ValueError, ArithmeticError):  # A serializer can have chosen another format.
            return join(part, types[0]) if isinstance(part, str) else part
        return part

    return with_leaves(join(data, notes.get("types")), notes.get("strings"), restore)


def _without_type(step: str, name: str) -> Unsaved:
    problem = f'Step "{step}" is done, but no return hint of its function gives the class {name}'
    return Unsaved(f"{problem}. Give the step result=TYPE, with which this job can continue, too.", "invalid_value")


def _hinted_codec(function: Any) -> Codec | None:
    with suppress(Exception):  # Built-in functions have no signature, and hints can name anything.
        hint = function if isinstance(function, type) else evaluated(function, signature_of(function).return_annotation)
        return None if hint in (None, Any, object) else Codec("value", hint)
    return None


def _split(value: Any, classes: dict[type, bool]) -> tuple[Any, Any]:
    """Returns the JSON and the types of a value, such as [1, "9.50"] and ["tuple", None, "Decimal"]. None stands for plain JSON.

    It collects all other classes, and whether they are lost. One like IntEnum is not, because its value equals that of its base.
    """
    if (kind := type(value)) in SCALARS:
        return value, None
    if issubclass(kind, SavedAsId):
        return plain_or_id(value), None
    if kind not in _RESTORED:
        classes[kind] = not issubclass(kind, (*SCALARS, *_RESTORED))
    if issubclass(kind, dict | frozendict):
        return _split_dict(value, classes)
    for name, base in _COLLECTIONS.items():
        if issubclass(kind, base):
            parts = [_split(part, classes) for part in value]
            types = [inner for _, inner in parts]
            return [data for data, _ in parts], [name, *types] if base is not list or any(types) else None
    for name, (base, _) in _TEXTS.items():
        if issubclass(kind, base):
            if zone := zone_of(value):
                return plain(value), ["zoned", *zone]
            return base64.b64encode(value).decode() if base is bytes else plain(value), name
    return _split_class(value) if classes[kind] else (value, None)


def _split_class(value: Any) -> tuple[Any, Any]:
    """The types are the name of the class, and either the notes with which it comes back equal, or the reason why it cannot."""
    if ASTERISKS in (text := _JSON.encode(value)):
        raise ValueError("a secret is masked")
    for by_name in False, True:
        try:
            exact = Codec("value", type(value), by_name=by_name).encode(value, is_exact=True)
            return json.loads(exact), ["class", type(value).__name__, by_name, getattr(exact, "notes", {})]
        except InvalidError as error:
            reason = str(error)
    return json.loads(text), ["changed", type(value).__name__, reason]


def _split_dict(value: Mapping[Any, Any], classes: dict[type, bool]) -> tuple[Any, Any]:
    """The types are those of each key and its value in turn. A key that is no string in JSON is the text of its JSON."""
    data: dict[str, Any] = {}
    types: list[Any] = []
    for key, part in value.items():
        text, key_type = _split(key, classes)
        if not isinstance(text, str):
            text, key_type = _JSON.encode(text), ["json", key_type]
        if text in data:
            raise ValueError("two keys have the same text")
        data[text], part_type = _split(part, classes)
        types += (key_type, part_type)
    name = next(name for name, base in _DICTS.items() if isinstance(value, base))
    if isinstance(value, defaultdict):  # With another factory, a missing key raises KeyError.
        return data, [name, next((one for one, kind in _FACTORIES.items() if kind is value.default_factory), None), ["dict", *types]]
    if name != "dict":
        return data, [name, None, ["dict", *types]]
    return data, ["dict", *types] if any(types) else None


def _joined(data: Any, types: Any, join_class: Callable[[Any, Any], Any]) -> Any:
    join = partial(_joined, join_class=join_class)
    match types:
        case None:
            return data
        case ["zoned", zone, fold]:
            return datetime.fromisoformat(data).replace(tzinfo=ZoneInfo(zone), fold=fold)
        case ["zoned", zone]:
            return time.fromisoformat(data).replace(tzinfo=ZoneInfo(zone))
        case ["json", inner]:
            return join(json.loads(data), inner)
        case ["class" | "changed", *_]:
            return join_class(data, types)
        case ["dict", *inner]:
            keys, values = map(join, data, inner[::2], strict=False), map(join, data.values(), inner[1::2], strict=False)
            return _collected(dict, list(zip(keys, values, strict=True)))
        case [name, factory, inner] if name in _DICTS:
            return _collected(partial(defaultdict, _FACTORIES.get(factory)) if name == "defaultdict" else _DICTS[name], join(data, inner))
        case [name, *inner]:
            return _collected(_COLLECTIONS[name], list(map(join, data, inner, strict=False)))
    return _TEXTS[types][1](data)


def _collected(kind: Callable[[Any], Any], parts: Any) -> Any:
    try:
        return kind(parts)
    except InvalidError as error:  # An Unsaved can be no key, and no member of a set.
        return Unsaved(str(error), "invalid_value")


def _joined_class(step: str, classes: Iterable[type], data: Any, types: Any) -> Any:
    name = types[1]
    if types[0] == "changed":
        problem = f'Step "{step}" is done, but its {name} cannot be restored: {types[2]}'
        return Unsaved(f"{problem} With result=object, this job can continue with the plain JSON.", "invalid_value")
    if len(found := [kind for kind in classes if kind.__name__ == name]) != 1:
        return _without_type(step, name)
    return Codec("value", found[0], by_name=types[2]).decode(Noted.of(json.dumps(data), **types[3]))
