"""What JSON does not say about a value. It travels beside the JSON, so other languages and the console see none of it."""

import base64
import dataclasses
import json
import zlib
from collections.abc import Iterable
from datetime import date, datetime
from decimal import Decimal
from typing import Any
from uuid import UUID

from ._plain import SCALARS

META_ATTRIBUTE = "fastqueue.meta"
_LEAVES = SCALARS | {Decimal, UUID, datetime, date}  # The most frequent values that need no look inside.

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
        """Long notes repeat themselves. The checksum keeps notes away from a body that an edit or a restart has replaced."""
        text = json.dumps({**self.notes, "crc": zlib.crc32(self.encode())}, separators=(",", ":"))
        return text if len(text) < 500 else base64.b64encode(zlib.compress(text.encode())).decode()


def with_notes(text: str, packed: Any) -> str:
    """Ignores notes that it cannot read."""
    try:
        notes = packed and json.loads(packed if packed[0] == "{" else zlib.decompressobj().decompress(base64.b64decode(packed), 1 << 24))
        return Noted.of(text, **notes) if notes and notes["crc"] == zlib.crc32(text.encode()) else text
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


def unset_fields(value: Any, skipped: Skipped) -> dict[str, Any]:
    """Returns a tree like the value, in which each Pydantic model lists its unset fields under "*"."""
    parts = [(key, part) for key, part in parts_of(value) if type(part) not in _LEAVES and key not in skipped.get(type(value), ())]
    tree: dict[str, Any] = {str(key): inner for key, part in parts if (inner := unset_fields(part, skipped))}
    if hasattr(value, "__pydantic_fields_set__") and (unset := vars(value).keys() - value.__pydantic_fields_set__):
        tree["*"] = sorted(unset)
    return tree


def restore_unset_fields(value: Any, tree: Any) -> None:
    if isinstance(tree, dict):
        if hasattr(value, "__pydantic_fields_set__") and isinstance(names := tree.get("*"), list):
            value.__pydantic_fields_set__.difference_update(map(str, names))
        for key, part in parts_of(value) if tree.keys() - {"*"} or isinstance(value, dict) else ():
            restore_unset_fields(part, tree.get(str(key)))
