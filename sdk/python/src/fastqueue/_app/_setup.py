"""Compares the declarations with the cluster. Senders and workers only add, and sync also changes."""

import json
from collections.abc import Callable, Collection
from typing import TYPE_CHECKING, Any
from urllib.parse import urlencode

from .._errors import ConflictError, FastQueueError, is_temporary, missing_remote
from .._message import zone_name
from .._net._calls import Api, Call, log
from .._queue_setup import differences
from .._warnings import warn_once
from ._limiter import warn_of_batch

if TYPE_CHECKING:
    from ._app import App
    from ._declared import Declared

Fields = dict[str, Any]

TAG = "fastqueue.app"
# These tags of a queue record what sync has done, so that only another sync undoes it.
_ENDED, _PAUSED = "fastqueue.ended.", "fastqueue.paused"
_CRON_MESSAGE = {"MessageBody": "null", "MessageDeduplicationId": "cron", "IfExists": "ignore"}
_EXPORT = 'Use a key with that permission, or have an admin run "python -m fastqueue export MODULE:app | fastqueue apply -f -".'


def schedule_of(job: "Declared[Any, Any]") -> Fields:
    zone = zone_name(job._given.get("time_zone", "UTC"))
    return {"queue": job.name, "cron": job._given["cron"], "time_zone": zone, "message": dict(_CRON_MESSAGE)}


class Setup:
    """One pass over the declarations. report gets a line for each change."""

    def __init__(self, app: "App", api: Api, report: Callable[[str], None] = log.info) -> None:
        self._app, self._api, self._report = app, api, report
        self._may_change = False

    def for_send(self, *names: str) -> Call[None]:
        """A failure counts only if it concerns the named queues or their subscribers."""
        for one in self._app._own():
            is_needed = not {one.name, *one._settings.get("topics", ())}.isdisjoint(names)
            if (actual := (yield from self._read("queue", one.name))) is not None:
                yield from self._explained(one.name, is_needed, self._add_queue(one, actual))
            elif is_needed and one.name not in names:
                warn_once(f"The API key may not read {one.name}, so it cannot check that subscription. Run sync before you publish.")

    def check_origin(self, name: str) -> Call[bool]:
        """A send to a queue that a stranger has created first would succeed. Returns False while anybody can still create it."""
        actual = yield from self._read("queue", name)
        if refusal := (actual or {}).get("refusal"):
            raise ConflictError(refusal, code="queue_exists")
        return bool(actual != {})

    def for_worker(self, running: Collection[str], prune: bool = False) -> Call[None]:
        needed = [one for one in self._app._own() if one.name in running]
        limiters = {one._settings.get("limited_by") for one in needed}
        for one in self._app._own():
            if (actual := (yield from self._read("queue", one.name, one.name in running))) is not None:
                is_subscriber = any(topic in self._app._declared for topic in one._settings.get("topics", ()))
                is_needed = one.name in running or one.name in limiters or not actual or is_subscriber  # any job can publish
                yield from self._explained(one.name, is_needed, self._match(one, actual, one.name in running))
        for one in needed:
            if "batch" in one._given and (limiter := one._settings.get("limited_by")):
                own = self._app._declared.get(limiter)
                limits = own._settings if own else (yield from self._read("queue", limiter))
                warn_of_batch(one.name, one._given["batch"], limiter, limits or {}, one._function)
        for one in self._app._declared.values():
            if not one._settings and (yield from self._read("queue", one.name)) == {}:
                log.warning("%s", missing_remote(one.name).detail)
        for queue in (yield from self.undeclared()):
            yield from self._unhandled(queue, prune)

    def undeclared(self) -> Call[list[Fields]]:
        """Returns the details of the App's queues that its code does not declare."""
        found: list[Fields] = []
        query = {"tag": f"{TAG}={self._app.name}/python", "details": "true"}
        while queues := (yield from self._api.request("GET", "/v1/queues?" + urlencode(query), effect="none"))["queues"]:
            query["after"] = queues[-1]["name"]
            found += [queue for queue in queues if queue["name"] not in self._app._declared]
        return found

    def sync(self, prune: bool) -> Call[None]:
        self._app._check()
        self._may_change = True
        return self.for_worker(self._app._declared, prune)

    def _explained(self, name: str, is_needed: bool, call: Call[Any]) -> Call[None]:
        try:
            yield from call
        except FastQueueError as error:
            error.detail = f"Cannot set up {name}: {error.detail} {_EXPORT if error.code == 'forbidden' else ''}".strip()
            error.args, error.outcome = (error.detail,), "not_applied"  # no job was sent
            if is_needed or is_temporary(error):
                raise
            log.warning("%s", error)

    def _read(self, kind: str, name: str, is_needed: bool = False) -> Call[Any]:
        """Returns {} for what is missing, and None for what the API key may not see."""
        try:
            return (yield from self._api.request("GET", f"/v1/{kind}s/{name}", effect="none", expect="name"))
        except FastQueueError as error:
            if error.code == f"{kind}_not_found":
                return {}
            if error.code != "forbidden" or is_needed:
                raise
            return None

    def _create(self, kind: str, name: str, fields: Fields) -> Call[Any]:
        try:
            created = yield from self._api.request("POST", f"/v1/{kind}s", {"name": name, **fields}, expect="name")
            self._report(f"create {kind} {name}")
            if "warning" in created:
                log.warning("%s: %s", name, created["warning"])
        except ConflictError as error:
            if error.code != f"{kind}_exists":
                raise
        return (yield from self._read(kind, name)) or {}

    def _change(self, kind: str, actual: Fields, wanted: Fields, *, always: bool = False) -> Call[None]:
        name = actual["name"]
        changes = {field: value for field, value in wanted.items() if differences({field: value}, actual)}
        lines = [f"{field}: {json.dumps(actual[field])} -> {json.dumps(value)}" for field, value in changes.items()]
        if changes and not (self._may_change or always):
            log.warning('The %s %s differs from the code. "python -m fastqueue sync" changes %s', kind, name, ", ".join(lines))
            if limiter := changes.get("limited_by"):
                log.warning("Until you run sync, the jobs of %s run without the limits of %s.", name, limiter)
        elif changes:
            if "topics" in changes:  # naming a subscription again would make it blocking
                kept = set(actual["topics"]) & set(changes["topics"])
                changes["nonblocking_topics"] = sorted(kept.difference(actual.get("blocks_topics", ())))
                if ended := set(actual["topics"]) - kept:
                    changes["tags"] = changes.get("tags", {}) | {_ENDED + topic: "sync" for topic in ended}
            updated = yield from self._api.request("PATCH", f"/v1/{kind}s/{name}", changes, expect="name")
            if "warning" in updated:
                log.warning("%s: %s", name, updated["warning"])
            actual |= yield from self._read(kind, name, True)
            for line in lines:
                self._report(f"update {kind} {name}: {line}")

    def _add_queue(self, one: "Declared[Any, Any]", actual: Fields) -> Call[Fields]:
        if not actual:
            actual = yield from self._create("queue", one.name, one._settings)
        if refusal := actual.get("refusal"):
            raise ConflictError(refusal, code="queue_exists")
        for field in "topic", "fifo", "limiter":
            if (has := actual.get(field, False)) != one._settings.get(field, False):
                detail = f"The queue has {field}={has}, which can never change. Choose another name, or delete it."
                raise ConflictError(detail, code="queue_exists")
        if not self._may_change:  # sync changes all topics in one request
            added = [topic for topic in one._settings.get("topics", ()) if _ENDED + topic not in actual["tags"]]
            yield from self._change("queue", actual, {"topics": sorted({*actual["topics"], *added})}, always=True)
        return actual

    def _match(self, one: "Declared[Any, Any]", actual: Fields, is_running: bool) -> Call[None]:
        actual = yield from self._add_queue(one, actual)
        cleared = {field: "" for field in ("on_dead", "limited_by") if actual.get(field, "").startswith(f"{self._app.name}.")}
        yield from self._change("queue", actual, cleared | one._settings)
        yield from self._remove_tags(actual, [_ENDED + topic for topic in actual["topics"]])
        if "cron" not in one._given:
            yield from self._pause_schedule(one.name)
        elif is_running:
            yield from self._match_schedule(one, actual)

    def _remove_tags(self, queue: Fields, names: list[str]) -> Call[None]:
        if self._may_change and (present := [name for name in names if name in queue["tags"]]):
            yield from self._api.request("PATCH", f"/v1/queues/{queue['name']}", {"remove_tags": present}, expect="name")

    def _match_schedule(self, one: "Declared[Any, Any]", queue: Fields) -> Call[None]:
        schedule = yield from self._read("schedule", one.name)
        if not schedule and type(self._app)._test_binding and not self._may_change:
            return  # it would send jobs at random moments of a test
        schedule = schedule or (yield from self._create("schedule", one.name, schedule_of(one)))
        if schedule.get("queue") != one.name:
            detail = "A schedule of another queue has this name. Delete that schedule, or give the job another name."
            raise ConflictError(detail, code="schedule_exists")
        resumed = {"paused": False} if _PAUSED in queue["tags"] else {}
        if schedule["paused"] and not resumed:
            log.warning('The schedule %s is paused. "fastqueue schedule resume %s" starts it.', one.name, one.name)
        yield from self._change("schedule", schedule, schedule_of(one) | resumed)
        yield from self._remove_tags(queue, [_PAUSED])

    def _pause_schedule(self, name: str) -> Call[None]:
        schedule = yield from self._read("schedule", name)
        if schedule and schedule["queue"] == name and schedule["message"] == _CRON_MESSAGE:
            if self._may_change and not schedule["paused"]:  # first, or an interrupted sync would look like an operator
                yield from self._api.request("PATCH", f"/v1/queues/{name}", {"tags": {_PAUSED: "sync"}}, expect="name")
            yield from self._change("schedule", schedule, {"paused": True})

    def _unhandled(self, queue: Fields, prune: bool) -> Call[None]:
        if prune:
            yield from self._change("queue", queue, {"topics": []})
            yield from self._pause_schedule(queue["name"])
        if (count := queue["message_count"] - queue["dead"]) or not prune:
            problem = f"No function handles {queue['name']}, which has {count} open jobs."
            schedule = yield from self._read("schedule", queue["name"])
            if not prune and (queue["topics"] or (schedule and not schedule["paused"])):
                problem += ' Its subscriptions and schedule still run until "sync --prune".'
            problem += "" if self._may_change else " A newer version may have declared it."
            rename = f'After a rename, use @app.job(name="{queue["name"].removeprefix(self._app.name + ".")}")'
            log.warning("%s Check for a missing import. %s. Otherwise delete the queue when it is empty.", problem, rename)
