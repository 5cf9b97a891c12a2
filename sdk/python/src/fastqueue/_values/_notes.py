"""What JSON does not say about a value. It travels beside the JSON, so other languages and the console see none of it."""

import base64
import dataclasses
import json
import zlib
from collections.abc import Iterable
from typing import Any

META_ATTRIBUTE = "fastqueue.meta"
_OF_PAYLOADS = {"zones", "unset"}  # An operator can edit a payload, so each of these notes applies wherever it still fits.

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
        """Long notes repeat themselves. The types of a step fit only their own JSON, so they get its checksum."""
        notes = self.notes if self.notes.keys() <= _OF_PAYLOADS else self.notes | {"crc": zlib.crc32(self.encode())}
        text = json.dumps(notes, separators=(",", ":"))
        return text if len(text) < 500 else base64.b64encode(zlib.compress(text.encode())).decode()


def with_notes(text: str, packed: Any) -> str:
    """Ignores notes that it cannot read."""
    try:
        notes = packed and json.loads(packed if packed[0] == "{" else zlib.decompressobj().decompress(base64.b64decode(packed), 1 << 24))
        fits = notes and (set(notes) <= _OF_PAYLOADS or notes["crc"] == zlib.crc32(text.encode()))
        return Noted.of(text, **notes) if fits else text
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
