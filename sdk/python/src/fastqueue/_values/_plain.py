"""The JSON of values without a declared type."""

import dataclasses
import enum
import sys
from datetime import date, time, timedelta
from decimal import Decimal
from importlib import import_module
from typing import Any
from uuid import UUID

SCALARS: frozenset[type] = frozenset((str, int, float, bool, type(None)))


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


def plain(value: Any) -> Any:
    """Returns what stands for a value in JSON."""
    mock = sys.modules.get("unittest.mock")  # A mock would dump another mock, without end.
    if hasattr(value, "model_dump") and not (mock and isinstance(value, mock.NonCallableMock)):
        return value.model_dump(mode="json", by_alias=True)
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, timedelta):
        return import_module("pydantic_core").to_jsonable_python(value)
    if isinstance(value, UUID | Decimal):
        return str(value)
    if isinstance(value, enum.Enum):
        return value.value
    if isinstance(value, set | frozenset):
        return list(value)
    raise TypeError(f"JSON has no {type(value).__name__}")
