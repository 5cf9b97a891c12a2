"""Reads the exception of a job, with those that it wraps."""

import re
import traceback
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from ._endings import GiveUp

MAX_REASON_BYTES = 4096

_MAX_OTHERS = 5
_SHORT_NAME = re.compile(r"[a-z][a-z0-9_]*: ")  # the console sums up failures by it


class Decision(NamedTuple):
    """What a job has asked for with GiveUp or RetryAfter."""

    delay: float | None  # None: it gives up
    reason: str | BaseException | None

    @property
    def is_failure(self) -> bool:
        return self.delay is None or self.reason is not None


def chains(error: BaseException, is_end: Callable[[BaseException], bool] = lambda _: False) -> Iterator[list[BaseException]]:
    """Yields the way to each innermost error, through "raise from" and without the groups."""
    seen: set[int] = set()
    todo: list[tuple[list[BaseException], BaseException]] = [([], error)]
    while todo:
        outer, one = todo.pop()
        if id(one) in seen:
            if outer:
                yield outer
        elif isinstance(one, BaseExceptionGroup):
            todo += [(outer, member) for member in reversed(one.exceptions)]
        elif one.__cause__ is None or is_end(one):
            yield [*outer, one]
        else:
            todo.append(([*outer, one], one.__cause__))
        seen.add(id(one))


def causes(error: BaseException) -> Iterator[BaseException | str]:
    """Yields an error and all that it wraps, also as the reason of GiveUp."""
    for chain in chains(error):
        yield from chain
        yield from (one.reason for one in chain if isinstance(one, GiveUp))


def _own_decision(error: Any) -> Decision | None:
    """Goes by names, because a vendored or reloaded copy of this package has other classes."""
    for kind in type(error).__mro__:
        if kind.__name__ in ("GiveUp", "RetryAfter") and kind.__module__.endswith(("._endings", "._job")):
            delay = None if kind.__name__ == "GiveUp" else getattr(error, "delay", 0)
            return Decision(delay, getattr(error, "reason", error))
    return None


def decision_of(error: BaseException) -> Decision | None:
    """In a group, GiveUp wins, and then the longest delay. Another error makes the attempt count."""
    delays, reason = [], None
    for chain in chains(error, lambda one: _own_decision(one) is not None):
        if own := _own_decision(chain[-1]):
            if own.delay is None:
                return own
            delays.append(own.delay)
        if reason is None:
            reason = own.reason if own else chain[0]
    return Decision(max(delays), reason) if delays else None


def user_gives_up(error: BaseException) -> bool:
    """Reports whether an error, or each one of a group, is a GiveUp that the library has not raised."""
    for *_, last in chains(error, lambda one: _own_decision(one) is not None):
        own = _own_decision(last)
        if not own or own.delay is not None or getattr(last, "_is_of_library", False):
            return False
    return True


def gives_up_alone(error: BaseException) -> bool:
    """Like user_gives_up, but not in a group: a TaskGroup hides the tasks that it has cancelled."""
    chain = next(chains(error, lambda one: _own_decision(one) is not None), [])
    links = [error, *(one.__cause__ for one in chain[:-1])]
    return user_gives_up(error) and not any(isinstance(one, BaseExceptionGroup) for one in links)


def _text(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:
        return ""


def headline(error: BaseException, max_bytes: int = 1000) -> str:
    line = f"{type(error).__name__}: {_text(error)}".removesuffix(": ")
    return line.encode(errors="replace")[:max_bytes].decode(errors="ignore")


def _real(chain: list[BaseException]) -> int:
    """Returns the index of the first error with a short name, or else of the last one with a text."""
    real = 0
    for i, error in enumerate(chain):
        if isinstance(error, Exception) and (text := _text(error)):
            real = i
            if _SHORT_NAME.match(text):
                break
    return real


def describe(error: str | BaseException | None) -> str:
    """Returns the real error, the end of its traceback, and a line for each related error."""
    if not isinstance(error, BaseException):
        return str(error)
    chain, *siblings = sorted(chains(error), key=lambda c: not isinstance(c[0], Exception))
    real = _real(chain)
    others = [("raised as", one) for one in reversed(chain[:real][:2])]
    others += [("caused by", one) for one in chain[real + 1 :][-2:]]
    others += [("and", sibling[_real(sibling)]) for sibling in siblings]
    if (handled := chain[-1].__context__) is not None and not chain[-1].__suppress_context__:
        others.append(("while handling", next(chains(handled))[-1]))
    lines = list(dict.fromkeys(f"{how} {headline(one, 250)}" for how, one in others))
    if isinstance(error, BaseExceptionGroup) and error.__traceback__:  # filters look for what the handler has raised
        lines = [*lines[: _MAX_OTHERS - 1], f"raised as {headline(error, 250)}"]
    head, tail = headline(chain[real]) + "\n", "\n".join(lines[:_MAX_OTHERS])
    frames = [line for one in chain[: real + 1] for line in traceback.format_tb(one.__traceback__)]
    trace = "".join(frames or traceback.format_tb(error.__traceback__)).encode(errors="replace")
    return head + trace[len((head + tail).encode()) - MAX_REASON_BYTES :].decode(errors="ignore") + tail
