"""Finds jobs in several queues: by a key or an ID, or as the members of a set."""

import re
from collections import deque
from collections.abc import Mapping, Sequence
from typing import Any, Generic
from urllib.parse import urlencode

from ._errors import FastQueueError, InvalidError, invalid
from ._net._calls import Api, Call
from ._operations import Out, QueueCalls
from ._sets import SetCalls
from ._status import FoundJob, JobStatus
from ._values._codec import Codec

_ID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_QUEUES_PER_PAGE = 100
_JSON = Codec("payload")


def _untyped(text: str) -> Any:
    try:
        return _JSON.decode(text)
    except InvalidError:
        return text


def _found(peeked: Mapping[str, Any], name: str, queue: QueueCalls[Any, Out] | None = None) -> FoundJob[Any]:
    result, text = None, peeked.get("Result")
    if queue and peeked["State"] == "done":
        result = queue._results.decode(text) if text else queue._results.missing()
    elif text:
        result = _untyped(text)
    return FoundJob(
        **vars(JobStatus._of(peeked)),
        queue=name,
        key=peeked.get("MessageDeduplicationId"),
        group=peeked.get("MessageGroupId"),
        data=peeked["Body"] if queue and queue._payloads.is_text else _untyped(peeked["Body"]),
        result=result,
    )


def find(api: Api, key: str, group: str | None) -> Call[list[FoundJob[Any]]]:
    if not isinstance(key, str) or not key:
        raise invalid(f"find takes a key or an ID, but has {key!r}.")
    queries = [{"key": key} | ({"group": group} if group else {})]
    if _ID.fullmatch(key):  # many keys are UUIDs, too
        queries.append({"id": key})
    jobs: dict[tuple[str, str], FoundJob[Any]] = {}
    for query in queries:
        while True:
            try:
                page = yield from api.request("GET", "/v1/jobs?" + urlencode(query), effect="none", expect="jobs")
            except FastQueueError as error:
                if error.code == "invalid" and "id" in query:  # this UUID can be no ID
                    break
                raise
            jobs.update(((one["Queue"], one["MessageId"]), _found(one, one["Queue"])) for one in page["jobs"])
            if not page.get("next"):
                break
            query["after"] = page["next"]
    return list(jobs.values())


class Members(Generic[Out]):
    """Reads the ended members of a set page by page. A set does not record their queues."""

    def __init__(self, of: SetCalls, queues: Sequence[QueueCalls[Any, Out]]) -> None:
        if not all(isinstance(queue, QueueCalls) for queue in queues):
            raise invalid("jobs takes queues from client.queue(name).")
        self._set, self._api = of, of._api
        self._given = {queue.name: queue for queue in queues}
        self._lists: deque[tuple[str, str]] | None = None  # the queues and states that are left
        self._after: dict[str, str] = {}
        self._forbidden: FastQueueError | None = None
        self._has_found = False

    def next_page(self) -> Call[list[FoundJob[Out]] | None]:
        """Returns None at the end. A page can be empty."""
        if self._lists is None:
            yield from self._set._look()
            self._lists = deque((yield from self._all_lists()))
        if not self._lists:
            if self._forbidden and not self._has_found:
                raise self._forbidden
            return None
        name, state = self._lists[0]
        fields = {"Action": "PeekMessage", "Filter": {"Set": self._set.name, "State": state}, **self._after}
        try:
            page = yield from self._api.request("POST", f"/v1/queue/{name}", fields, effect="none", expect="Messages")
        except FastQueueError as error:
            if self._given or error.code not in ("forbidden", "queue_not_found"):
                raise
            if error.code == "forbidden":
                self._forbidden = error
            page = {"Messages": []}
        self._after = {"After": page["Next"]} if page.get("Next") else {}
        if not self._after:
            self._lists.popleft()
        # The set has counted a dead letter as dead, whatever happens to it later.
        jobs = [_found(one, name, self._given.get(name)) for one in page["Messages"] if not one.get("DeadLetterQueueSource")]
        self._has_found |= bool(jobs)
        return jobs

    def _all_lists(self) -> Call[list[tuple[str, str]]]:
        states = ("finished", "dead")
        if self._given:
            return [(name, state) for name in self._given for state in states]
        lists: list[tuple[str, str]] = []
        query = {"details": "true", "limit": _QUEUES_PER_PAGE}
        while True:
            queues = (yield from self._api.request("GET", "/v1/queues?" + urlencode(query), effect="none", expect="queues"))["queues"]
            lists += [(queue["name"], state) for queue in queues for state in states if queue.get(state)]
            if len(queues) < _QUEUES_PER_PAGE:
                return lists
            query["after"] = queues[-1]["name"]
