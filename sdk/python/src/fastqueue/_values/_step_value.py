"""The value of a step without `result`. It is saved as plain JSON, with notes that bring its types back."""

import base64
import json
from collections.abc import Callable
from contextlib import suppress
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Any
from uuid import UUID
from zoneinfo import ZoneInfo

from .._hints import evaluated, signature_of
from ._arrival import ASTERISKS
from ._codec import Codec, utf8_size
from ._notes import Noted
from ._plain import SCALARS, SavedAsId, plain, plain_or_id
from ._unsaved import Unsaved, unsaved_text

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
_RESTORED = {dict, *_COLLECTIONS.values(), *(kind for kind, _ in _TEXTS.values())}


def encode_step_value(value: object, function: object) -> str:
    """The step is done, so a value that cannot be saved raises nothing. The methods of the user's classes can raise any error."""
    classes: dict[type, bool] = {}
    with suppress(Exception):
        data, types = _split(value, classes)
        with suppress(Exception):
            if classes and (codec := _hinted_codec(function)):
                return Noted.of(codec.encode(value, is_exact=True), hinted=True)
        utf8_size(text := _JSON.encode(data), "value")
        if not (lost := next((kind for kind, is_lost in classes.items() if is_lost), None)):
            return Noted.of(text, types=types) if types else text
        if ASTERISKS not in text:
            return Noted.of(text, lost=lost.__name__)
    return unsaved_text(type(value).__name__)


def restore_step_value(step: str, text: Noted, function: object) -> Any:
    """Raises InvalidError if the value does not fit a hint that has changed."""
    notes = text.notes
    if "hinted" in notes and (codec := _hinted_codec(function)):
        return codec.decode(text)
    if "hinted" in notes or "lost" in notes:
        problem = f'Step "{step}" is done, but no return hint of its function gives the class {notes.get("lost", "of its value")}'
        return Unsaved(f"{problem}. Give the step result=TYPE, with which this job can continue, too.", "invalid_value")
    return _joined(_JSON.decode(text), notes.get("types"))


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
    if issubclass(kind, dict):
        return _split_dict(value, classes)
    for name, base in _COLLECTIONS.items():
        if issubclass(kind, base):
            parts = [_split(part, classes) for part in value]
            types = [inner for _, inner in parts]
            return [data for data, _ in parts], [name, *types] if base is not list or any(types) else None
    for name, (base, _) in _TEXTS.items():
        if issubclass(kind, base):
            if name == "datetime" and isinstance(value.tzinfo, ZoneInfo) and value.tzinfo.key:
                return plain(value), ["zoned", value.tzinfo.key, value.fold]
            return base64.b64encode(value).decode() if base is bytes else plain(value), name
    return value, None


def _split_dict(value: dict[Any, Any], classes: dict[type, bool]) -> tuple[Any, Any]:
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
    return data, ["dict", *types] if any(types) else None


def _joined(data: Any, types: Any) -> Any:
    match types:
        case None:
            return data
        case ["zoned", zone, fold]:
            return datetime.fromisoformat(data).replace(tzinfo=ZoneInfo(zone), fold=fold)
        case ["json", inner]:
            return _joined(json.loads(data), inner)
        case ["dict", *inner]:
            return dict(zip(map(_joined, data, inner[::2]), map(_joined, data.values(), inner[1::2]), strict=True))
        case [name, *inner]:
            return _COLLECTIONS[name](map(_joined, data, inner))
    return _TEXTS[types][1](data)
