"""Stands for the value of a step that was saved as done, although the value cannot be JSON."""

import json
from contextlib import suppress
from typing import Any, NoReturn

from .._errors import invalid

_KEY = "$unsaved"  # the same in all libraries


class Unsaved:
    """A handler can ignore it, but any use raises an error."""

    def __init__(self, step: str, kind: str) -> None:
        self.__step, self.__kind = step, kind

    def __repr__(self) -> str:
        return f'<the unsaved {self.__kind} of step "{self.__step}">'

    def _fail(self, *_: object) -> NoReturn:
        problem = f'Step "{self.__step}" is done, but its value was not saved, because it cannot be JSON: {self.__kind}'
        raise invalid(f"{problem}. Let the step return only what you need, and do without that value in this job.", "invalid_value")

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("_"):  # copy, pickle and debuggers probe for such names
            raise AttributeError(name)
        self._fail()

    __bool__ = __str__ = __format__ = __int__ = __float__ = __bytes__ = __call__ = _fail
    __len__ = __iter__ = __getitem__ = __contains__ = __eq__ = __lt__ = __gt__ = __hash__ = _fail


def unsaved_text(value: object) -> str:
    return json.dumps({_KEY: type(value).__name__}, separators=(",", ":"))


def unsaved_in(step: str, text: str) -> Unsaved | None:
    """Recognizes the text that takes the place of such a value."""
    if _KEY in text[:20]:
        with suppress(ValueError, RecursionError):
            value: Any = json.loads(text)
            if isinstance(value, dict) and value.keys() == {_KEY} and isinstance(value[_KEY], str):
                return Unsaved(step, value[_KEY])
    return None
