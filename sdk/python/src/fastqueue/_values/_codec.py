"""Turns payloads and results into text, and back."""

import json
from contextlib import suppress
from functools import partial
from typing import Any

from .._errors import InvalidError, invalid
from .._warnings import is_strict, mistake
from ._arrival import Change, find_changes, find_conversions
from ._schema import plain, plain_or_id, plain_round_trip, read_with_decimals, reader_for

_encoder = partial(json.JSONEncoder, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
_encode = _encoder(default=plain).encode
_encode_with_handles = _encoder(default=plain_or_id).encode
_encode_round_trip = _encoder(default=plain_round_trip).encode
_decode_start = json.JSONDecoder().raw_decode


def _parse(text: str) -> Any:
    """json.loads takes twice as long for a small payload, because it looks for spaces around it."""
    try:
        value, end = _decode_start(text)
        if end == len(text):
            return value
    except ValueError:
        pass
    return json.loads(text.removeprefix("\ufeff"))


def utf8_size(text: str, what: str) -> int:
    if text.isascii():
        return len(text)
    try:
        return len(text.encode())
    except UnicodeEncodeError:
        raise invalid(f"The {what} is not UTF-8, because it has a lone surrogate. Encode binary data in base64.") from None


class Codec:
    """The form of the payloads or of the results of a queue."""

    def __init__(self, what: str, kind: object = None, *, is_text: bool = False, queue: str = "") -> None:
        if is_text and kind is not None:
            raise invalid(f"A queue with text=True has no type for its {what}.")
        self._what = what
        self._encode = _encode_with_handles if what == "value" else _encode
        self.queue = queue
        self.is_text = is_text
        self.has_type = kind is not None
        self._path = (what, kind)
        self._read = None if kind is None else reader_for(kind, {})

    def encode(self, value: object) -> str:
        if self.is_text:
            if not isinstance(value, str):
                raise invalid(f"With text=True, the {self._what} must be a str, not {type(value).__name__}.", f"invalid_{self._what}")
            return value
        try:
            text = self._encode(value)
        except (TypeError, ValueError, RecursionError) as error:
            raise invalid(f"The {self._what} cannot be JSON: {error}", f"invalid_{self._what}") from None
        if self._read:
            try:
                read = self._decode(text)
            except InvalidError:
                with suppress(TypeError, ValueError, RecursionError):
                    text = _encode_round_trip(value)
                read = self._decode(text)
            if changes := find_changes(value, read, self._path):
                self._report(changes)
        return text

    def _report(self, changes: list[Change]) -> None:
        """The values of steps must not change at all, because the same handler continues with them."""
        for change in changes:
            if change.destroys or self._what == "value":
                raise invalid(str(change), f"invalid_{self._what}")
        where = f"Queue {self.queue}: " if self.queue else ""
        for change in changes:
            mistake("value_changes", f"{where}{change}", topic=(self.queue, self._what, change.how))

    def untyped_change(self, value: object, text: str) -> str | None:
        """Says how JSON changes a value without a declared type."""
        with suppress(RuntimeError):  # the value is too deep, or another thread changes it
            if not self.has_type and (change := next(find_conversions(value, self._path), None)):
                is_harmless = is_strict("step_value_changes") and self._equals_its_json(value, text)
                return None if is_harmless else str(change).removesuffix(".")
        return None

    def _equals_its_json(self, value: object, text: str) -> bool:
        """A class can define that its values equal their JSON. Asking it runs the user's code."""
        with suppress(Exception):  # The comparisons of the value's class can raise any error.
            return (read := _parse(text)) == value or not find_changes(value, read, (self._what, Any))
        return True

    def can_drop(self, job: Any) -> bool:
        """Reports whether a job succeeds although its result cannot be stored.

        It raises BlockingIOError instead of making a request in an event loop.
        """
        return False

    def missing(self) -> Any:
        """Returns the value for no text, which the cluster cannot tell from "". Raises InvalidError if the type needs one."""
        return "" if self.is_text else self._read and self.decode("null")

    def decode(self, text: str) -> Any:
        if self.is_text:
            return text
        try:
            return self._decode(text)
        except InvalidError:
            if self._read:
                with suppress(ValueError, RecursionError):
                    return read_with_decimals(self._read, text, self._what)
            raise

    def _decode(self, text: str) -> Any:
        try:
            value = _parse(text)
        except (ValueError, RecursionError) as error:
            advice = "For plain text, use client.queue(name, text=True)."
            raise invalid(f"The {self._what} is not JSON: {error}. {advice}", f"invalid_{self._what}") from None
        try:
            return self._read(value, self._what) if self._read else value
        except (ValueError, RecursionError) as error:
            raise invalid(str(error), f"invalid_{self._what}") from None
