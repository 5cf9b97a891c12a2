"""Sends the declarations of an App to a node, which compares them with the cluster."""

from collections.abc import Sequence
from typing import Any

from .._errors import FastQueueError
from .._message import DEFAULT_ZONE, zone_name
from .._net._calls import Api, Call, log
from .._net._lanes import Lane
from .._queue_setup import deploy
from .._warnings import warn_once
from ._limiter import check_batches
lazy from ._app import App
lazy from ._declared import Declared

Fields = dict[str, Any]


def _schedule_of(job: Declared[Any, Any]) -> Fields:
    message = {"MessageBody": "null", "MessageDeduplicationId": "cron", "IfExists": "ignore"}
    zone = zone_name(job._given.get("time_zone", DEFAULT_ZONE), job._given["cron"])
    return {"name": job.name, "queue": job.name, "cron": job._given["cron"], "time_zone": zone, "message": message}


class Deployment:
    """The requests of one App to /v1/deployments. It remembers which queues are ready for sends."""

    def __init__(self, app: App) -> None:
        self._app = app
        self._label = f"{app.name}/python"
        self.forget()

    def forget(self) -> None:
        """Replaces the set of ready queues, so that a request under way cannot fill it with an outdated answer."""
        self._ready: set[str] = set()
        self._binding = type(self._app)._test_binding

    def ready(self) -> set[str]:
        if self._binding is not type(self._app)._test_binding:
            self.forget()
        return self._ready

    def export(self) -> Fields:
        queues = [{"name": one.name, "app": self._label, **one._settings} for one in self._app._own()]
        schedules = [_schedule_of(one) for one in self._app._own() if "cron" in one._given]
        remote = [one.name for one in self._app._declared.values() if one._is_remote]
        return {"queues": queues} | ({"schedules": schedules} if schedules else {}) | ({"remote": remote} if remote else {})

    def before_send(self, api: Api, name: str) -> Call[None]:
        """Concurrent first sends wait for one request, instead of each sending all declarations."""
        lane: Lane = (yield None).deployments
        has_entered = yield from lane.enter(api.settings.timeout)
        try:
            if name not in self.ready():
                yield from self.for_send(api, [name])
        except FastQueueError as error:
            error.outcome = "not_applied"  # No job was sent.
            raise
        finally:
            if has_entered:
                lane.leave()

    def for_send(self, api: Api, names: Sequence[str], mode: str = "send") -> Call[None]:
        """With the mode "work", it sets up what a worker needs, except for schedules."""
        response = yield from self._request(api, mode, needs=names, skip_schedules=True)
        for change in response["changes"]:
            log.info("%s", change)
        for note in response["notes"]:
            warn_once(note)

    def for_worker(self, api: Api, names: Sequence[str]) -> Call[None]:
        is_test = bool(type(self._app)._test_binding)  # A schedule would send jobs at random moments of a test.
        response = yield from self._request(api, "work", needs=names, skip_schedules=is_test)
        for change in response["changes"]:
            log.info("%s", change)
        for note in response["notes"]:
            log.warning("%s", note)
        yield from check_batches(api, self._app._declared, names)

    def sync(self, api: Api, prune: bool) -> Call[list[str]]:
        yield from check_batches(api, self._app._declared, self._app._declared)
        response = yield from self._request(api, "prune" if prune else "sync")
        for note in response["notes"]:
            log.warning("%s", note)
        return list(response["changes"])

    def undeclared(self, api: Api) -> Call[list[str]]:
        """Returns the names of the App's queues that its code does not declare."""
        response = yield from self._request(api, "plan")
        return [queue["name"] for queue in response["undeclared"]]

    def _request(self, api: Api, mode: str, **fields: object) -> Call[Fields]:
        ready = self.ready()
        response = yield from deploy(api, mode, app=self._label, **self.export(), **fields)
        if mode != "plan":
            ready.update(response["ready"])
        return response
