"""JSON has all fields of a Pydantic model. So the notes name the unset ones, each with a mark of its value, which an edit changes.

A comparison with the default would not do, because a default can be generated, or differ in the reader's version of the model.
"""

import re
import zlib
from collections import deque
from datetime import date, datetime
from decimal import Decimal
from typing import Any
from uuid import UUID

from ._notes import Skipped, parts_of
from ._plain import SCALARS, plain

_LEAVES = SCALARS | {Decimal, UUID, datetime, date}  # The most frequent values that need no look inside.
_SEQUENCES = (list, tuple, deque)
_ADDRESS = re.compile(r" at 0x\w+")


def unset_fields(value: Any, read: Any, skipped: Skipped) -> dict[str, Any]:
    """Returns a tree like the value, in which each model has the marks of its unset fields under "*". `read` is what its JSON gives."""
    parts = [(key, part) for key, part in parts_of(value) if type(part) not in _LEAVES and key not in skipped.get(type(value), ())]
    arrived = {str(key): part for key, part in parts_of(read)} if parts else {}
    tree = {str(key): inner for key, part in parts if (inner := unset_fields(part, arrived.get(str(key), part), skipped))}
    if _is_model(value) and (unset := vars(value).keys() - value.__pydantic_fields_set__):
        fields = vars(value) | vars(read) if _is_model(read) else vars(value)
        tree["*"] = {name: _mark(fields[name]) for name in sorted(unset)}
    return tree


def restore_unset_fields(value: Any, tree: Any, *, is_edited: bool) -> None:
    """Unsets the noted fields of a value that was just read.

    Another type in the reader's model changes a mark, too. So without an edit only None is compared, which a validator may have filled.
    """
    if isinstance(tree, dict):
        if _is_model(value) and isinstance(marks := tree.get("*"), dict):
            unchanged = [
                name for name, mark in marks.items() if (mark is not None and not is_edited) or _mark(vars(value).get(name)) == mark
            ]
            value.__pydantic_fields_set__.difference_update(unchanged)
        for key, part in parts_of(value) if tree.keys() - {"*"} or isinstance(value, dict) else ():
            restore_unset_fields(part, tree.get(str(key)), is_edited=is_edited)


def _is_model(value: Any) -> bool:
    return hasattr(value, "__pydantic_fields_set__")


def _mark(value: Any) -> int | None:
    return None if value is None else zlib.crc32(_content(value).encode())


def _content(value: Any) -> str:
    """Describes a value that was just read, in the same way in each process. The set fields of a model are those that its JSON had."""
    if type(value) in SCALARS:
        return ascii(int(value) if isinstance(value, float) and value.is_integer() else value)
    if isinstance(value, _SEQUENCES):
        return "[" + ",".join(map(_content, value)) + "]"
    if type(value) is UUID:  # It is the most frequent generated default.
        return f"'{value}'"
    if _is_model(value):
        return _content({name: getattr(value, name, None) for name in value.__pydantic_fields_set__})
    if isinstance(value, dict | frozendict):
        return _content({f"{_content(key)}:{_content(part)}" for key, part in value.items()})
    if isinstance(value, set | frozenset):
        return "{" + ",".join(sorted(map(_content, value))) + "}"
    try:
        return _content(plain(value))
    except TypeError:
        return ascii(_ADDRESS.sub("", str(value)))
