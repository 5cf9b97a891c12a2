"""Raises a recorded stop, also if a deploy has removed or renamed the wait that it has ended."""

from collections.abc import Sequence
from typing import Any, NoReturn

from .._endings import Stopped
from .._outcome import Outcome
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
    raise error


def raise_unread_stop(flow: Flow, wait: Entry, *, beginning: Outcome | None = None, signal_position: int = 0) -> None:
    """Gives an unread stop to a stoppable wait or call that is about to begin, or to take a signal.

    The stop's record stays unread, and the wait gets none, so every replay must decide in the same way.
    So a newer signal does not end the wait if the clean-up had begun when the signal came.
    """
    if not flow.stop or flow.has_raised_stop or flow.job.died_in:
        return
    position, stop = flow.stop
    is_same_wait = wait["Kind"] == stop["Ends"] == "signal" and bool(names_of(wait) & names_of(stop))
    stopped_call = flow.named.get(stop["Name"]) if stop["Ends"] == "call" else None
    unreached = [at for at, entry in flow.unreached() if entry is not stopped_call]
    if signal_position:
        has_cleaned_up = any(at < signal_position for at in unreached)
        if signal_position < position or not (is_same_wait or has_cleaned_up):
            return
    name, problem = wait["Name"], f'it was stopped at "{stop["Name"]}", which this run has not reached'
    if flow.running or any(at < position for at in unreached):
        flow.warn("unread stop", name, f'{problem}, and goes on at "{name}". Keep the old wait, or use on_rollback')
        return
    flow.warn("moved stop", name, f'{problem}, so "{name}" raises Stopped')
    if not is_same_wait and any("Voided" not in one for one in flow.named.values()):
        flow.displaced_wait = beginning
    raise_stop(flow, name, stop)
