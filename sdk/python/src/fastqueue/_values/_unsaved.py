"""Stands for a value that cannot be saved or restored, although its step or job is done."""

import json
from collections.abc import AsyncGenerator, Awaitable, Generator
from concurrent.futures import Future
from contextlib import suppress
from typing import Any, NoReturn

from .._errors import invalid

_KEY = "$unsaved"  # the same in all libraries
NOT_RUN = (Awaitable, Future, Generator, AsyncGenerator)  # A function that returns one has not done its work.


class Unsaved:
    """A handler can ignore it, but any use raises an error."""

    def __init__(self, problem: str, code: str) -> None:
        self.__problem, self.__code = problem, code

    def __repr__(self) -> str:
        return f"<unsaved: {self.__problem}>"

    def _fail(self, *_: object) -> NoReturn:
        raise invalid(self.__problem, self.__code)

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("_"):  # copy, pickle and debuggers probe for such names
            raise AttributeError(name)
        self._fail()

    __bool__ = __str__ = __format__ = __int__ = __float__ = __bytes__ = __call__ = _fail
    __len__ = __iter__ = __getitem__ = __contains__ = __eq__ = __lt__ = __gt__ = __hash__ = _fail


def unsaved_text(reason: str) -> str:
    return json.dumps({_KEY: reason[:200]}, separators=(",", ":"))


def unsaved_in(step: str | None, text: str) -> Unsaved | None:
    """Recognizes the text that takes the place of a step's value, or without a step, of a job's result."""
    if _KEY in text[:20]:
        with suppress(ValueError, RecursionError):
            value: Any = json.loads(text)
            if isinstance(value, dict) and value.keys() == {_KEY} and isinstance(why := value[_KEY], str):
                if step is None:
                    return Unsaved(f"The job is done, but its result was not saved: {why}", "invalid_result")
                problem = f'Step "{step}" is done, but its value was not saved, because it cannot be JSON: {why}'
                return Unsaved(
                    f"{problem}. Let the step return only what you need, and do without that value in this job.", "invalid_value"
                )
    return None
