"""Finds jobs in several queues: by a key or an ID, by a filter, or as the members of a set. Also counts and erases them."""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any, Final
from urllib.parse import urlencode

from ._databases._transactions import check_send
from ._errors import ErasureError, FastQueueError, Kept, invalid
from ._filter import JobFilter, query_of
from ._net._calls import Api, Call
from ._operations import QueueCalls
from ._pages import Fields, Pages, condition, conditions
from ._sets import SetCalls
from ._status import Erasure, FoundJob, JobCounts, JobStatus, plain_attributes
from ._values._codec import untyped

_ID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_ENDED: Final = ("finished", "dead")


def _found[Out](peeked: Mapping[str, Any], queue: QueueCalls[Any, Out] | None = None) -> FoundJob[Any]:
    result, text = None, peeked.get("Result")
    if queue and peeked["State"] == "done":
        result = queue._results.decode(text) if text else queue._results.missing()
    elif text:
        result = untyped(text)
    return FoundJob(
        **vars(JobStatus._of(peeked)),
        queue=peeked["Queue"],
        key=peeked.get("MessageDeduplicationId"),
        group=peeked.get("MessageGroupId"),
        attributes=plain_attributes(peeked.get("Attributes")),
        data=peeked["Body"] if queue and queue._payloads.is_text else untyped(peeked["Body"]),
        result=result,
    )


def _get(api: Api, expect: str, query: Fields) -> Call[Fields]:
    return api.request("GET", "/v1/jobs?" + urlencode(query), effect="none", expect=expect)


def _jobs(api: Api, query: Fields) -> Pages[FoundJob[Any]]:
    return Pages(api, query, partial(_get, api, "jobs"), lambda page: [_found(one) for one in page["jobs"]])


def find(api: Api, key: str, group: str | None) -> Call[list[FoundJob[Any]]]:
    if not isinstance(key, str) or not key:
        raise invalid(f"find takes a key or an ID, but has {key!r}.")
    jobs = yield from _jobs(api, {"key": key} | ({"group": group} if group else {})).all()
    if _ID.fullmatch(key):  # many keys are UUIDs, too
        try:
            jobs += yield from _jobs(api, {"id": key}).all()
        except FastQueueError as error:
            if error.code != "invalid":  # this UUID can be no ID
                raise
    return list({(job.queue, job.id): job for job in jobs}.values())


def search(api: Api, given: JobFilter) -> Pages[FoundJob[Any]]:
    return _jobs(api, query_of(given))


def count(api: Api, given: JobFilter) -> Call[JobCounts]:
    counts = JobCounts()
    query = query_of(given) | {"count": "true"}
    for page in (yield from Pages(api, query, partial(_get, api, "counts"), lambda page: [page]).all()):
        counts.more = bool(page.get("more"))
        for queue, states in page["counts"].items():
            counts[queue] = dict(Counter(counts.get(queue)) + Counter(states))
    return counts


def erase(api: Api, group: str, prefix: str) -> Call[Erasure]:
    query = {"group": condition("group", group), **conditions(prefix=prefix)}
    check_send(query.get("prefix", "") + "*", "erase")
    pages = yield from Pages(api, query, partial(api.request, "POST", "/v1/erasures", expect="jobs"), lambda page: [page]).all()
    erased = Erasure(sum(page.get("jobs", 0) for page in pages), sum(page.get("schedules", 0) for page in pages))
    kept = [Kept(one["queue"], one.get("id", ""), one["reason"]) for page in pages for one in page.get("kept") or ()]
    if not kept:
        return erased
    first = f"{kept[0].queue} {kept[0].id}".strip()
    detail = f"The erasure is incomplete. Entry 1 of {len(kept)} in error.kept is {first}: {kept[0].reason}"
    error = ErasureError(detail, code="erasure_incomplete")
    error.jobs, error.schedules, error.kept = erased.jobs, erased.schedules, kept
    raise error


def members[Out](of: SetCalls, queues: Sequence[QueueCalls[Any, Out]]) -> Call[list[Pages[FoundJob[Out]]]]:
    """Returns the searches for the ended members of a set, which does not record their queues."""
    if not all(isinstance(queue, QueueCalls) for queue in queues):
        raise invalid("jobs takes queues from client.queue(name).")
    yield from of._look()
    given = {queue.name: queue for queue in queues}

    def ended(page: Fields) -> list[FoundJob[Out]]:
        """The set has counted a dead letter as dead, whatever happens to it later."""
        return [_found(one, given.get(one["Queue"])) for one in page["jobs"] if not one.get("DeadLetterQueueSource")]

    scopes = [{"queue": name} for name in given] or [{}]
    queries = [scope | query_of({"set": of.name, "state": state}) for scope in scopes for state in _ENDED]
    return [Pages(of._api, query, partial(_get, of._api, "jobs"), ended) for query in queries]
