"""Reads the hints of users' functions and classes, which can name what only a type checker imports."""

import dataclasses
import inspect
import re
from annotationlib import Format
from collections.abc import Callable
from functools import partial
from types import SimpleNamespace
from typing import Annotated, Any, Literal, TypeAliasType, get_args, get_origin, get_type_hints

# By default, a signature evaluates all annotations, and fails for an unknown name.
signature_of: Callable[..., inspect.Signature] = partial(inspect.signature, annotation_format=Format.FORWARDREF)


def job_annotation(signature: inspect.Signature) -> object:
    """A decorator can put its own arguments first. The types of those may exist only for the type checker."""
    given = [one.annotation for one in signature.parameters.values()] or [signature.empty]
    return next((hint for hint in given if re.search(r"\bJob\b", str(hint))), given[0])


def evaluated(function: Any, annotation: object) -> Any:
    """Returns one of the function's hints, or None for a missing one. An unknown name raises NameError or AttributeError."""
    if annotation is inspect.Signature.empty:
        return None
    inner = function.func if isinstance(function, partial) else function
    inner = inspect.unwrap(inner if inspect.isroutine(inner) else type(inner).__call__)
    holder = SimpleNamespace(__annotations__={"hint": annotation})
    # Without localns, Job["Doc"] would keep the class of the first module that has this hint.
    return get_type_hints(holder, getattr(inner, "__globals__", {}), localns={}, include_extras=True)["hint"]


def unaliased(hint: Any) -> Any:
    """Returns Job[Doc] for the alias of `type DocJob = Job[Doc]`, and for Work[Doc] after `type Work[T] = Job[T]`."""
    while isinstance(alias := get_origin(hint) or hint, TypeAliasType):
        given = dict(zip(alias.__type_params__, get_args(hint), strict=False))
        hint = alias.__value__
        if given and (parameters := getattr(hint, "__parameters__", ())):
            hint = hint[tuple(given.get(one, Any) for one in parameters)]
    return hint


def field_hints(kind: Any) -> dict[str, Any]:
    """Returns the hints of a model, a dataclass, a TypedDict or a NamedTuple, and none for another type."""
    if hasattr(kind, "model_fields"):
        return {name: field.annotation for name, field in kind.model_fields.items()}
    if isinstance(kind, type) and (dataclasses.is_dataclass(kind) or issubclass(kind, dict | tuple)):
        return get_type_hints(kind, localns={kind.__name__: kind}, include_extras=True)
    return {}


def classes_in(hint: Any) -> set[type]:
    """Returns the classes that a hint names, also through their fields."""
    found: list[Any] = []
    todo = [hint]
    while todo:
        origin = get_origin(one := todo.pop()) or one
        if origin is not Literal:
            todo += get_args(one)[: 1 if origin is Annotated else None]
        if origin is not Annotated and origin not in found:
            found.append(origin)
            todo += field_hints(origin).values()
            todo += [getattr(origin, name) for name in ("__supertype__", "__value__") if hasattr(origin, name)]  # NewType, and aliases
    return {one for one in found if isinstance(one, type)}
