"""Finds and raises a recorded stop."""

from collections.abc import Sequence
from typing import Any, NoReturn

from .._endings import Stopped
from ._flow import Entry, Flow


def names_of(wait: Entry) -> set[str]:
    return {wait["Name"], *wait.get("OtherNames", ())}


def raise_stop(flow: Flow, name: str, stop: Entry, results: Sequence[Any] = ()) -> NoReturn:
    """Waits for the running steps first, so the caller may hold the lock only if there are none."""
    if not flow.blocks_a_step():
        flow.wait_for_steps()
    if flow.ended:
        flow.leave()
    flow.has_raised_stop = True
    error = Stopped(name, stop.get("Value", ""))
    error.results = list(results)
    raise flow.noted(error)


def stop_of_fewer_names(flow: Flow, names: set[str]) -> tuple[int, Entry] | None:
    """Returns the stop of a wait for signals to which new code has added names, with its position."""
    if not flow.stop or flow.running or flow.job.died_in:
        return None
    position, stop = flow.stop
    if flow.stop not in flow.waits.get(("signal", stop["Name"]), ()) or not names_of(stop) <= names:
        return None
    return None if any(at < position for at, _ in flow.unreached()) else flow.stop
