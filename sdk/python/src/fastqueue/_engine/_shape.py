"""Recognizes handlers and middleware that would fail every job, without calling them. If in doubt, they pass."""

import dis
import inspect
from contextlib import AsyncContextDecorator, ContextDecorator, asynccontextmanager, contextmanager
from itertools import pairwise
from typing import Any

from .._hints import signature_of

_DECORATED = [decorator(iter).__code__ for decorator in list[Any]([contextmanager, asynccontextmanager])]


def takes_a_job(function: Any) -> bool:
    """It does not look through decorators, because they can add arguments."""
    try:
        signature = signature_of(function, follow_wrapped=False)
    except TypeError, ValueError:  # some built-in functions have none
        return callable(function)
    try:
        signature.bind(None)
    except TypeError:
        return False
    return True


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
        # Each version of Python has other instructions for a constant. Only they have an argument whose value is None.
        loaded = before if one.arg is None else one
        is_none = loaded.arg is not None and loaded.argval is None and (loaded is one or not one.is_jump_target)
        if one.opname.startswith("RETURN") and not is_none:
            return True
    return False
