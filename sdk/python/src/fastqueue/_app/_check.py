"""The command check: it replays a sample of the waiting jobs against the code of an App."""

import asyncio
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from itertools import zip_longest
from typing import Any

from .._engine._handler import Wait
from .._engine._runners import waiting_in
from .._errors import NotFoundError
from .._net._calls import Api, Call, log
from .._threads import to_thread
from ._app import App
from ._declared import JobType
from ._replay import problem_of

_MAX_PAGES = 100  # of 1,000 delayed jobs, for each queue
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
    turns = zip_longest(*(ids[:size] for ids in by_wait.values()))
    for id in [id for turn in turns for id in turn if id][:size]:
        with suppress(NotFoundError):  # the job may have gone on meanwhile
            yield from (one for one in _peek(job, MessageId=id)["Messages"] if "Waiting" in one)


def _check_jobs(app: App, size: int, wait: Wait) -> bool:
    checked = failed = waiting = 0
    for job in (one for one in app._own() if isinstance(one, JobType)):
        try:
            queue = job.queue.details()
        except NotFoundError:
            print(f"{job.name}: the cluster has no such queue yet.")
            continue
        waiting += queue.get("waiting", 0)
        for peeked in _sample(job, size) if queue.get("waiting") else ():
            checked += 1
            if problem := problem_of(job._handling(()), queue, peeked, wait):
                failed += 1
                print(f"{job.name}: job {peeked['MessageId']} {problem}.")
    print(f"Checked {checked} of {waiting} waiting jobs: {failed} failed.")
    return not failed


async def check(app: App, size: int) -> bool:
    """Prints each problem, and returns False if there is one. Async handlers share this event loop."""
    app._check()
    log.disabled = True  # it would report the replays as failed jobs
    return await to_thread(_check_jobs, app, size, waiting_in(asyncio.get_running_loop()))
