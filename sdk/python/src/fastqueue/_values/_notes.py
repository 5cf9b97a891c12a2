"""What JSON does not say about a value. It travels beside the JSON, so other languages and the console see none of it."""

import base64
import dataclasses
import json
import zlib
from collections.abc import Iterable
from typing import Any

META_ATTRIBUTE = "fastqueue.meta"
_OF_PAYLOADS = {"zones", "unset", "edited"}  # After an operator has edited a payload, these notes apply wherever they still fit.

Skipped = dict[type, set[str]]
"""The fields of each class that need no look inside. Walking a long list in Python takes longer than writing and reading its JSON."""


class Noted(str):
    """JSON with notes, which go into the attribute of a message or the Meta of a step."""

    notes: dict[str, Any]

    @staticmethod
    def of(text: str, **notes: Any) -> Noted:
        noted = Noted(text)
        noted.notes = getattr(text, "notes", {}) | notes
        return noted

    def packed(self) -> str:
        """Adds the checksum of the JSON, which reveals an edit. Long notes repeat themselves, so they are compressed."""
        text = json.dumps(self.notes | {"crc": zlib.crc32(self.encode())}, separators=(",", ":"))
        return text if len(text) < 500 else base64.b64encode(zlib.compress(text.encode())).decode()


def with_notes(text: str, packed: Any) -> str:
    """Ignores notes that it cannot read."""
    try:
        notes = packed and json.loads(packed if packed[0] == "{" else zlib.decompressobj().decompress(base64.b64decode(packed), 1 << 24))
        if notes and notes["crc"] == zlib.crc32(text.encode()):
            return Noted.of(text, **notes)
        return Noted.of(text, **notes | {"edited": True}) if notes and set(notes) - {"crc"} <= _OF_PAYLOADS else text
    except ValueError, LookupError, TypeError, RecursionError, zlib.error:
        return text


def parts_of(value: Any) -> Iterable[tuple[Any, Any]]:
    if isinstance(value, list | tuple):
        return enumerate(value)
    if isinstance(value, dict):
        return value.items()
    if hasattr(value, "__pydantic_fields_set__"):
        return vars(value).items()  # type: ignore[no-any-return]
    return [(one.name, getattr(value, one.name, None)) for one in dataclasses.fields(value)] if dataclasses.is_dataclass(value) else ()
