"""Keeps foreign text, such as a payload in an error, from forging log lines or steering a terminal."""

import logging
import re
import traceback
from contextlib import suppress

_UNSAFE = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]")


def printable(text: str) -> str:
    """Escapes control and direction characters, and indents further lines."""
    return _UNSAFE.sub(lambda found: ascii(found[0])[1:-1], text).replace("\n", "\n    ")


def escape_record(record: logging.LogRecord) -> bool:
    """A filter for the library's logger. It leaves harmless records as they are, because error trackers group them by their template."""
    with suppress(Exception):  # The handlers of the logger report an argument without a text.
        if (shown := printable(text := record.getMessage())) != text:
            record.msg, record.args = shown, ()
    if record.exc_info and (error := record.exc_info[1]):
        parts = [part.removesuffix("\n") for part in traceback.format_exception(error)]
        # Frames and the sentences between two errors begin with a space or a line break. The texts of errors do not.
        escaped = [_UNSAFE.sub("?", part) if part[:1] in " \n" else printable(part) for part in parts]
        if escaped != parts:
            record.exc_text = "\n".join(escaped)
    return True
