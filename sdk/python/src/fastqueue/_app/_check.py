"""The command check: it replays a sample of the open jobs against the code of an App."""

import asyncio
import os
import threading
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator
from contextlib import suppress
from itertools import zip_longest
from typing import Any

from .._engine._handler import Wait
from .._engine._lifespans import Lifespans
from .._engine._runners import waiting_in
from .._errors import NotFoundError
from .._net._calls import Api, Call, log
from .._threads import to_thread
from ._app import App
from ._declared import JobType
from ._replay import MAX_HOLD_SECONDS, replay
from ._setup import Setup

_MAX_PAGES = 100  # of 1,000 delayed jobs, for each queue
_MAX_OTHER_PAGES = 10  # for each state, in the search for jobs that do not wait
_MAX_REPLAY_SECONDS = 30
_NO_JOB = "00000000-0000-0000-0000-000000000000"


def drop_writes() -> None:
    """Keeps all clients of this process from changing a cluster. Their sends seem to succeed."""

    def respond(api: Api, path: str, fields: Any) -> Call[Any]:
        if path.startswith("/v1/sets"):  # an earlier run has created and sealed the set
            path = f"{path}/{fields['name']}" if fields else path.removesuffix("/seal")
            return (yield from api.request("GET", path, effect="none"))
        sent = [{"Id": one["Id"], "MessageId": _NO_JOB} for one in (fields or {}).get("Entries", ())]
        return {"Successful": sent, "MessageId": _NO_JOB}

    Api.instead_of_write = respond


def _peek(job: JobType[Any, Any], **fields: Any) -> Any:
    fields["Action"] = "PeekMessage"
    return job._api.run(job._api.request("POST", f"/v1/queue/{job.name}", fields, effect="none", expect="Messages"))


def _sample(job: JobType[Any, Any], size: int) -> Iterator[dict[str, Any]]:
    """Takes a job from each wait in turn, so that a rare wait is checked, too."""
    by_wait: dict[tuple[str, ...], list[str]] = defaultdict(list)
    after: dict[str, str] = {}
    for _ in range(_MAX_PAGES):
        page = _peek(job, Filter={"State": "delayed"}, MaxNumberOfMessages=1000, **after)
        for one in page["Messages"]:
            if wait := one.get("Waiting"):
                by_wait[wait["Kind"], wait["Name"], *wait.get("OtherNames", ())].append(one["MessageId"])
        if "Next" not in page:
            break
        after = {"After": page["Next"]}
    else:
        print(f"{job.name}: the queue is long, so the sample comes only from its first delayed jobs.")
    return (one for one in _in_turns(job, by_wait.values(), size) if "Waiting" in one)


def _sample_of_others(job: JobType[Any, Any], queue: dict[str, Any], size: int) -> list[dict[str, Any]]:
    """Takes open jobs that have records and do not wait. Those with as many records are probably at the same step.

    Most job types have no steps, so until it has seen a job with a wait or a record, it reads one page of each state.
    """
    by_place: dict[Hashable, list[str]] = defaultdict(list)
    for state in (state for state in ("delayed", "leased", "ready") if queue.get(state)):
        after: dict[str, str] = {}
        for _ in range(_MAX_OTHER_PAGES):
            page = _peek(job, Filter={"State": state}, MaxNumberOfMessages=1000, **after)
            for one in page["Messages"]:
                if one.get("StepCount") and "Waiting" not in one:
                    by_place[state, one["StepCount"]].append(one["MessageId"])
            if "Next" not in page or not (by_place or queue.get("waiting")):
                break
            after = {"After": page["Next"]}
    return [one for one in _in_turns(job, by_place.values(), size) if "Waiting" not in one and "Finished" not in one]


def _in_turns(job: JobType[Any, Any], lists: Iterable[list[str]], size: int) -> Iterator[dict[str, Any]]:
    turns = zip_longest(*(ids[:size] for ids in lists))
    for id in [id for turn in turns for id in turn if id][:size]:
        with suppress(NotFoundError):  # the job may have gone on meanwhile
            yield from _peek(job, MessageId=id)["Messages"]


def _count_unchecked(job: JobType[Any, Any], queue: dict[str, Any], others: list[dict[str, Any]]) -> int:
    """Counts the retrying and dead jobs with steps outside the sample, in one page of each."""
    states, checked = [state for state in ("delayed", "dead") if queue.get(state)], {one["MessageId"] for one in others}
    pages = (_peek(job, Filter={"State": state}, MaxNumberOfMessages=1000)["Messages"] for state in states)
    return sum(1 for page in pages for one in page if one.get("StepCount") and "Waiting" not in one and one["MessageId"] not in checked)


def _time_limit(peeked: dict[str, Any]) -> int:
    """A job can need two replays, and each of them waits for a slow branch."""
    slowest_ms: int = max((one.get("ReplayMs", 0) for one in peeked.get("Steps", ())), default=0)
    return _MAX_REPLAY_SECONDS + 2 * min(2 * slowest_ms // 1000, MAX_HOLD_SECONDS)


def _exit_after_hang(subject: str, seconds: int) -> None:
    """Nothing else can end a handler that blocks its thread or the event loop."""
    problem = f"has not ended its replay within {seconds} s, so the check ends here"
    print(f"{subject} {problem}. Move slow work into steps.", flush=True)
    os._exit(1)


def _passes(job: JobType[Any, Any], queue: dict[str, Any], peeked: dict[str, Any], wait: Wait) -> bool:
    subject, handling = f"{job.name}: job {peeked['MessageId']}", job._handling(())
    seconds = _time_limit(peeked)
    (timer := threading.Timer(seconds, _exit_after_hang, [subject, seconds])).start()
    try:
        problem, missed, code_changed = replay(handling, queue, peeked, wait)
    finally:
        timer.cancel()
    if code_changed:
        problem = problem or f"would be held with {code_changed}"
    if problem:
        print(f"{subject} {problem}.")
    elif names := ", ".join(f'"{name}"' for name in missed):
        print(f"{subject} passes, but the replay does not reach the saved {names}. A renamed step would run again.")
    return not problem


def _check_others(samples: list[tuple[JobType[Any, Any], dict[str, Any], dict[str, Any]]], wait: Wait) -> int:
    """Returns the number of failures."""
    failed = sum(not _passes(job, queue, peeked, wait) for job, queue, peeked in samples)
    if samples:
        print(f"Checked {len(samples)} other open jobs with steps: {failed} failed.")
    return failed


def _check_jobs(app: App, size: int, wait: Wait) -> bool:
    checked = failed = waiting = unchecked = 0
    others = []
    for job in (one for one in app._own() if isinstance(one, JobType)):
        try:
            queue = job.queue.details()
        except NotFoundError:
            print(f"{job.name}: the cluster has no such queue yet.")
            continue
        waiting += queue.get("waiting", 0)
        for peeked in _sample(job, size) if queue.get("waiting") else ():
            checked += 1
            failed += not _passes(job, queue, peeked, wait)
        sample = [] if "batch" in job._given else _sample_of_others(job, queue, size)
        others += [(job, queue, peeked) for peeked in sample]
        unchecked += _count_unchecked(job, queue, sample)
    for left in app._api().run(Setup(app, app._api()).undeclared()):
        if count := left.get("waiting", 0):
            checked, failed, waiting = checked + count, failed + count, waiting + count
            print(f"{left['name']}: no function handles its {count} waiting jobs. Keep the declaration until they have ended.")
    print(f"Checked {checked} of {waiting} waiting jobs: {failed} failed.")
    failed += _check_others(others, wait)
    if unchecked:
        print(f"Not checked: at least {unchecked} jobs with steps that are retrying or dead.")
    return not failed


async def check(app: App, size: int, lifespans: Lifespans) -> bool:
    """Prints each problem, and returns False if there is one. Async handlers share this event loop."""
    app._check()
    log.disabled = True  # it would report the replays as failed jobs
    async with lifespans.in_loop():
        return await to_thread(_check_jobs, app, size, waiting_in(asyncio.get_running_loop()))
