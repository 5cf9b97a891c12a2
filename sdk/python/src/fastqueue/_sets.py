"""The calls of a set, and what lets a handler create, fill and seal one again after a crash."""

from collections.abc import Mapping
from contextvars import ContextVar
from typing import Any

from ._errors import ConflictError, FastQueueError, NotFoundError, invalid
from ._message import SendOptions
from ._net._calls import Api, Call, log
from ._operations import QueueCalls, Timeout, checked_name, deleted, wait_for
from ._status import SetStatus

_filling: ContextVar[SetCalls | None] = ContextVar("filling", default=None)  # the latest set from exist_ok


def note_follow_up(set_name: str) -> None:
    """Records that the running job, which is no member of a set, will send one when its handler returns."""
    if (filling := _filling.get()) and filling.name == set_name:
        filling._awaits_follow_ups = True


class SetCalls:
    """The base of both kinds of sets."""

    def __init__(self, api: Api, name: str) -> None:
        self.name = checked_name("set", name)
        self._api = api
        self._path = "/v1/sets/" + name
        self._own: Mapping[str, Any] | None = None  # as create_set has seen it; None: any set with this name
        self._awaits_follow_ups = False

    def _create[In](self, queue: QueueCalls[In, Any], data: In | None, options: SendOptions, exist_ok: bool) -> Call[None]:
        fields: dict[str, Any] = {"name": self.name, "queue": queue.name}
        if options.get("if_exists") is not None:
            raise invalid("if_exists must not be given, because a set sends its job exactly once. Use exist_ok=True.")
        if data is not None:
            fields["message"] = queue._entry(data, options)
        elif options:
            raise invalid("A set without a payload sends no message, so it takes no options.")
        self._api.sealed_sets.discard(self.name)
        try:
            self._own = yield from self._api.request("POST", "/v1/sets", fields, expect="name")
        except FastQueueError as error:
            if error.code != "set_exists" or not (exist_ok or error.outcome == "unknown"):
                raise
            if exist_ok:
                yield from self._resume(fields, error)
        if exist_ok:
            _filling.set(self)

    def _resume(self, fields: Mapping[str, Any], exists: FastQueueError) -> Call[None]:
        """Continues with the set of an earlier attempt."""
        shown = yield from self._look()
        if (shown["queue"], shown["has_message"]) != (fields["queue"], "message" in fields):
            exists.detail += " It differs in its queue or in having a job, so exist_ok does not apply."
            raise exists
        if shown["status"] == "expired":  # it has sent nothing, and never will
            if shown["open"]:  # their keys could keep them out of a new set, which would then end too early
                detail = f"Set {self.name} has expired without its seal. It can begin again when its open members have ended."
                raise ConflictError(detail, code="set_expired", status=409)
            yield from deleted(self._api.request("DELETE", self._path), "set_not_found")
            shown = yield from self._api.request("POST", "/v1/sets", fields, expect="name")
        self._own = shown
        if shown["sealed"]:
            log.warning("Set %s is sealed already, so members that are sent again are skipped.", self.name)
            self._api.sealed_sets.add(self.name)

    def _look(self, query: str = "", **limits: Any) -> Call[Mapping[str, Any]]:
        shown: dict[str, Any] = yield from self._api.request("GET", self._path + query, effect="none", expect="name", **limits)
        if self._own and self._own["id"] != shown["id"]:
            detail = f"Set {self.name} was deleted, and a newer set has its name."
            raise NotFoundError(detail, code="set_not_found", status=404)
        return shown

    def _change(self, method: str, suffix: str) -> Call[Any]:
        """The API knows a set only by its name, so this looks first."""
        self._api.sealed_sets.discard(self.name)
        if self._own:
            yield from self._look()
        return (yield from self._api.request(method, self._path + suffix, expect="name"))

    def _seal(self) -> Call[SetStatus]:
        if self._awaits_follow_ups:
            raise invalid(
                f"Set {self.name} would end without the jobs of job.send, which are sent only when the handler returns."
                " Send them with queue.send_many."
            )
        return SetStatus._of((yield from self._change("POST", "/seal")))

    def _status(self) -> Call[SetStatus]:
        return SetStatus._of((yield from self._look()))

    def _wait(self, timeout: Timeout) -> Call[SetStatus]:
        def look(wait: int, deadline: float) -> Call[SetStatus | None]:
            shown = yield from self._look(f"?wait={wait}", wait=wait, deadline=deadline)
            return SetStatus._of(shown) if shown["ended"] else None

        return wait_for(look, timeout, f"Set {self.name}")

    def _delete(self, cancel: bool) -> Call[bool]:
        return deleted(self._change("DELETE", "?cancel=true" if cancel else ""), "set_not_found")
