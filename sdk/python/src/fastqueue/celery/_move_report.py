"""What a move from Redis prints: its progress, and whatever it leaves behind."""

import re
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import click

_LINE_SECONDS = 5  # between two lines of progress without a terminal

# The errors of URL parsers quote the part that they reject, which can belong to the password.
BAD_URL = "REDIS_URL is not valid. It looks like redis://:PASSWORD@HOST:6379/0, with the password percent-encoded."


def without_passwords(text: str) -> str:
    return re.sub(r"://(?!:(?:PASSWORD|KEY)@)\S*@", "://***@", text)


def shown(key: bytes) -> str:
    """Quotes a key as redis-cli does. By default, the lists for priorities have control characters in their names."""
    return '"' + repr(key)[2:-1] + '"'


class Report:
    def __init__(self, noun: str, is_dry_run: bool) -> None:
        self.is_dry_run = is_dry_run
        self.is_complete = True
        self.moved = 0
        self.noun = noun

    def note(self, text: str) -> None:
        clear_bar = "\r\033[K" if sys.stderr.isatty() else ""
        click.echo(clear_bar + without_passwords(text), err=True)

    def problem(self, text: str) -> None:
        self.is_complete = False
        self.note(text)

    def summary(self) -> str:
        return f"{self.noun.capitalize()} {'that would move' if self.is_dry_run else 'moved'}: {self.moved}."

    @contextmanager
    def progress(self, label: str, total: int) -> Iterator[Callable[[int], None]]:
        """Yields a function that takes the number of newly handled items."""
        if sys.stderr.isatty():
            with click.progressbar(length=total, label=label, show_pos=True, file=sys.stderr) as bar:
                yield bar.update
            return
        done, printed = 0, time.monotonic()

        def advance(count: int) -> None:
            nonlocal done, printed
            done += count
            if time.monotonic() - printed >= _LINE_SECONDS:
                printed = time.monotonic()
                self.note(f"{label}: {done} of {total}")

        yield advance
        self.note(f"{label}: {done} of {total}")
