"""Recognizes handlers and middleware that would fail every job, without calling them. If in doubt, they pass."""

import dataclasses
import dis
import inspect
import re
import typing
from contextlib import AsyncContextDecorator, ContextDecorator, asynccontextmanager, contextmanager
from itertools import pairwise
from typing import Any

from .._warnings import is_strict

_DECORATED = [decorator(iter).__code__ for decorator in list[Any]([contextmanager, asynccontextmanager])]


def takes_a_job(function: Any) -> bool:
    """It does not look through decorators, because they can add arguments."""
    try:
        signature = inspect.signature(function, follow_wrapped=False)
    except (TypeError, ValueError):  # some built-in functions have none
        return callable(function)
    try:
        signature.bind(None)
    except TypeError:
        return False
    return True


def annotated_record(handler: Any) -> type | None:
    """Returns the dataclass or model in a handler's annotation, such as Doc for Job[Doc] or Job[list[Doc]]."""
    try:
        signature = inspect.signature(handler, eval_str=is_strict("untyped_handler"))
        annotation = next(iter(signature.parameters.values())).annotation
        hints = list(typing.get_args(annotation))
        if isinstance(annotation, str):  # evaluating it could run any code
            hints = [handler.__globals__.get(name) for name in re.findall(r"\[([\w.]+)", annotation)]
    except Exception:  # annotations can name what only a type checker imports
        return None
    while hints:
        hint = hints.pop()
        if isinstance(hint, type) and (dataclasses.is_dataclass(hint) or hasattr(hint, "model_fields")):
            return hint
        hints += typing.get_args(hint)
    return None


def can_be_middleware(one: Any) -> bool:
    if getattr(one, "__code__", None) in _DECORATED:
        inner = one.__wrapped__
        return takes_a_job(inner) and (_yields(inner) or _can_return_a_value(inner))
    if inspect.isclass(one):
        return takes_a_job(one) and (hasattr(one, "__enter__") or hasattr(one, "__aenter__"))
    if isinstance(one, ContextDecorator | AsyncContextDecorator):  # the result of a call of the middleware
        return False
    return takes_a_job(one) and not _yields(one) and _can_return_a_value(one)


def _yields(function: Any) -> bool:
    return inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)


def _can_return_a_value(function: Any) -> bool:
    if inspect.iscoroutinefunction(function):
        return False
    if not (inspect.isfunction(function) or inspect.ismethod(function)) or not hasattr(function, "__code__"):
        return True
    for before, one in pairwise(dis.get_instructions(function.__code__)):
        is_none = before.opname == "LOAD_CONST" and before.argval is None and not one.is_jump_target
        if (one.opname == "RETURN_VALUE" and not is_none) or (one.opname == "RETURN_CONST" and one.argval is not None):
            return True
    return False
