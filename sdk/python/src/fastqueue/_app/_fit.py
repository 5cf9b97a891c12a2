"""Warns if a job cannot read what its sender, its topic or a dead job gives it. Unclear cases pass."""

import inspect
from dataclasses import MISSING, fields, is_dataclass
from typing import Any, get_origin

from .._values._codec import Codec
from .._warnings import mistake

_JSON_TYPES = {str: str, int: float, float: float, bool: bool, list: list, dict: dict, type(None): type(None)}


def _maps_fields(model: Any) -> bool:
    """Reports whether a model can read or write other names than its fields and their aliases."""
    hooks = getattr(model, "__pydantic_decorators__", None)
    if not hooks or hooks.model_serializers or any(one.info.mode != "after" for one in hooks.model_validators.values()):
        return True
    by_name = model.model_config.get("populate_by_name") or model.model_config.get("validate_by_name")
    return by_name or any(one.validation_alias != one.serialization_alias for one in model.model_fields.values())


def _shape(hint: Any) -> tuple[type | None, dict[str, bool]]:
    """Returns the JSON type if it is known, and for each field of a class whether it is required."""
    if is_dataclass(hint):
        return dict, {one.name: one.init and one.default is one.default_factory is MISSING for one in fields(hint)}
    if hasattr(hint, "model_fields") and "root" not in hint.model_fields:
        if _maps_fields(hint):
            return None, {}
        own = {one.alias or name: one.is_required() for name, one in hint.model_fields.items()}
        return dict, dict.fromkeys(hint.model_computed_fields, False) | own
    return _JSON_TYPES.get(get_origin(hint) or hint), {}


def warn_of_misfit(sender: Codec, reader: Codec, handler: object) -> None:
    (sent, given), (read, wanted) = _shape(sender._path[1]), _shape(reader._path[1])
    missing = [name for name, is_required in wanted.items() if given and is_required and name not in given]
    if missing or (sent and read and sent is not read):
        why = f'it has no field "{missing[0]}"' if missing else "it is another kind of JSON value"
        text = f"The payload of {sender.queue} cannot fit {reader.queue}, because {why}. Give both the same type."
        mistake("payload_mismatch", text, at=handler)


def asks_for_unset_fields(handler: Any) -> bool:
    code = getattr(inspect.unwrap(handler), "__code__", None)
    return code is not None and ("'exclude_unset'" in repr(code.co_consts) or "model_fields_set" in code.co_names)


def warn_of_unset_fields(payloads: Codec, model: Any) -> None:
    arrived: set[str] = getattr(payloads.decode(payloads.encode(model)), "model_fields_set", set())
    if arrived - model.model_fields_set:
        problem = f"the unset fields of {type(model).__name__} arrive as set, but the handler tells them apart"
        mistake("unset_fields", f'Queue {payloads.queue}: {problem}. Send model_dump(mode="json", exclude_unset=True).')
