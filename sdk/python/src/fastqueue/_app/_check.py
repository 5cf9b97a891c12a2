"""The command check: it replays a sample of the open jobs against the code of an App."""

import asyncio
import os
import threading
from contextlib import suppress
from typing import Any

from .._client import Queue
from .._engine._handler import Wait
from .._engine._lifespans import Lifespans
from .._engine._runners import waiting_in
from .._errors import NotFoundError
from .._net._calls import Api, Call, log
from .._threads import to_thread
from ._app import App
from ._declared import JobType
from ._replay import MAX_HOLD_SECONDS, replay

_MAX_REPLAY_SECONDS = 30
_NO_JOB = "00000000-0000-0000-0000-000000000000"


def drop_writes() -> None:
    """Keeps all clients of this process from changing a cluster. Their sends seem to succeed."""

    def respond(api: Api, path: str, fields: Any) -> Call[Any]:
        if path.startswith("/v1/sets"):  # an earlier run has created and sealed the set
            path = f"{path}/{fields['name']}" if fields else path.removesuffix("/seal")
            return (yield from api.request("GET", path, effect="none"))
        sent = [{"Id": one["Id"], "MessageId": _NO_JOB} for one in (fields or {}).get("Entries", ())]
        return {"Successful": sent, "MessageId": _NO_JOB, "changes": [], "notes": [], "ready": []}

    Api.instead_of_write = respond


def _read(job: JobType[Any, Any], action: str, expect: str, **fields: Any) -> Any:
    fields["Action"] = action
    return job._api.run(job._api.request("POST", f"/v1/queue/{job.name}", fields, effect="none", expect=expect))


def _sample(job: JobType[Any, Any], size: int) -> tuple[list[dict[str, Any]], int]:
    """Returns the jobs that the node chooses, and how many jobs with steps do not wait or are dead."""
    page = _read(job, "SampleMessages", "MessageIds", Size=size)
    ids = page["MessageIds"]
    while "Next" in page:
        page = _read(job, "SampleMessages", "MessageIds", Size=size, After=page["Next"])
        ids += page["MessageIds"]
    jobs = []
    for id in ids:
        with suppress(NotFoundError):  # the job may have gone on meanwhile
            jobs += _read(job, "PeekMessage", "Messages", MessageId=id)["Messages"]
    return [one for one in jobs if "Finished" not in one], page["Others"] + page["Dead"]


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
        sample, not_waiting = _sample(job, size)
        unchecked += not_waiting
        for peeked in sample:
            if "Waiting" in peeked:
                checked += 1
                failed += not _passes(job, queue, peeked, wait)
            elif "batch" not in job._given:
                others.append((job, queue, peeked))
                unchecked -= 1
    for name in app._api().run(app._deployment.undeclared(app._api())):
        if count := Queue[Any, Any](app._api(), name, None, None, False).details().get("waiting", 0):
            checked, failed, waiting = checked + count, failed + count, waiting + count
            print(f"{name}: no function handles its {count} waiting jobs. Keep the declaration until they have ended.")
    print(f"Checked {checked} of {waiting} waiting jobs: {failed} failed.")
    failed += _check_others(others, wait)
    if unchecked > 0:
        print(f"Not checked: {unchecked} other jobs with steps, which are dead or not in the sample.")
    return not failed


async def check(app: App, size: int, lifespans: Lifespans) -> bool:
    """Prints each problem, and returns False if there is one. Async handlers share this event loop."""
    app._check()
    log.disabled = True  # it would report the replays as failed jobs
    async with lifespans.in_loop():
        return await to_thread(_check_jobs, app, size, waiting_in(asyncio.get_running_loop()))
