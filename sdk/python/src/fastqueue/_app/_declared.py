"""What app.job, app.remote and app.topic return."""

from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Mapping
from datetime import tzinfo
from functools import cached_property, partial
from typing import Any, Unpack, cast

from .._async_client import AsyncJobHandle, AsyncQueue
from .._awaiting import watched
from .._client import JobHandle, Queue
from .._customer_schedules import schedule_for, schedules, unschedule_for
from .._databases._on_commit import database_of
from .._databases._outbox import TABLE, insert_async, send_to_outbox
from .._databases._sessions import watch_sessions
from .._engine._batch import BatchHandling
from .._engine._handler import Handling, Middleware, TypedHandler
from .._errors import FastQueueError, NotFoundError, invalid, missing_remote
from .._job import Job
from .._message import DEFAULT_ZONE, Message, SendOptions
from .._net._calls import Api, Call
from .._operations import _NO_PAYLOAD, QueueCalls, Sent, checked_name
from .._pages import NOT_GIVEN
from .._status import CustomerSchedule
from .._values._codec import Codec
from ._options import NEEDS_IF_EXISTS, Key
from ._types import DEAD_ATTRIBUTES, AppHandling, Dead, payload_codec
lazy from ._app import App


def _text(what: str, value: object) -> str:
    if isinstance(value, bool) or not isinstance(value, Key) or value == "":
        raise invalid(f"The {what} must be a str that is not empty, an int or a UUID, but is {value!r:.100}.")
    return value if isinstance(value, str) else str(value)


class _PlainQueue[In, Out](Queue[In, Out]):
    """Uses the client and the types of a declaration, which are known only at their first use."""

    def __init__(self, declared: Declared[In, Out]) -> None:
        self.name, self._declared = declared.name, declared

    def __getattr__(self, name: str) -> Any:
        return object.__getattribute__(self._declared if name in ("_api", "_payloads", "_results") else self, name)


class Declared[In, Out](QueueCalls[In, Out]):
    queue: Queue[In, Out]
    """The queue at the lower level. It adds no key or group, and creates nothing by itself."""
    _function: Callable[[Job[In]], Any] | None = None
    _is_remote = False

    def __init__(self, app: App, name: str, given: Mapping[str, Any], types: Callable[[], tuple[object, object]]) -> None:
        self.name = checked_name("queue", name)
        self.queue = _PlainQueue(self)
        self._app, self._given, self._types = app, given, types
        self._settings: dict[str, Any] = {}  # Only the declared ones, as the API takes them.
        watch_sessions()

    @property
    def _api(self) -> Api:  # type: ignore[override]
        return self._app._api()

    @cached_property
    def _payloads(self) -> Codec:  # type: ignore[override]
        codec = payload_codec(self.name, self._types()[0])
        codec.keeps_undeclared = self._is_remote
        return codec

    @cached_property
    def _results(self) -> Codec:  # type: ignore[override]
        return Codec("result", self._types()[1], queue=self.name)

    def _label(self, name: str, data: In) -> str:
        return _text(f"{name} of {self.name}", self._given[name](data))

    def _options(self, data: In, given: SendOptions, *, is_child: bool = False, for_customer: bool = False) -> SendOptions:
        options: Any = dict(given)
        for name in ("group",) if is_child else ("key", "group"):
            if name in self._given and options.get(name) is None:
                try:
                    options[name] = self._label(name, data)
                except Exception:
                    self._payloads.encode(data)  # a wrong payload has the better error
                    raise
        if not is_child and (if_exists := "replace" if self._given.get("debounce") else self._given.get("if_exists")):
            options["if_exists"] = given.get("if_exists") or if_exists
            if self._given.get("debounce") and given.get("delay") is None and given.get("at") is None:
                options["delay"] = self._given["debounce"]
        if self._is_of_app and not is_child:
            if "cron" in self._given and data is None and not options.get("key") and not for_customer:  # customers share no key
                options |= {"key": "cron", "if_exists": given.get("if_exists") or "ignore"}
            if options.get("key") and not options.get("if_exists"):
                raise invalid(f"{self.name}: key needs if_exists. {NEEDS_IF_EXISTS}")
        if isinstance(data, Dead):
            notice = {name: text for field, name in DEAD_ATTRIBUTES.items() if (text := getattr(data, field))}
            options["attributes"] = {**(given.get("attributes") or {}), **notice}
        return options  # type: ignore[no-any-return]

    def _send_batch(
        self, entries: list[dict[str, Any]], before: int | None = None, key: str | None = None
    ) -> Call[list[Sent | FastQueueError]]:
        return self._with_queue(partial(super()._send_batch, entries, before, key))

    def _with_queue[T](self, call: Callable[[], Call[T]]) -> Call[T]:
        deployment = self._app._deployment
        if isinstance(self, Topic):
            self._app._import_jobs()  # a subscriber without a queue would miss the message
        if not self._is_remote and self.name not in deployment.ready():
            yield from deployment.before_send(self._api, self.name)
        try:
            return (yield from call())
        except NotFoundError as error:
            if error.code != "queue_not_found" or error.outcome == "unknown":
                raise
        if self._is_remote:
            raise missing_remote(self.name)
        deployment.ready().discard(self.name)
        yield from deployment.before_send(self._api, self.name)
        return (yield from call())

    def send(self, data: In = _NO_PAYLOAD, **options: Unpack[SendOptions]) -> JobHandle[Out]:
        """Like Queue.send, but it creates missing queues. SendOptions override the declared ones."""
        return JobHandle(self, *self._api.run(self._send(data, options)))

    def send_many(self, items: Iterable[In | Message[In]], **options: Unpack[SendOptions]) -> list[JobHandle[Out]]:
        """Like Queue.send_many. Each job gets the key and the group of its own payload."""
        return self._api.run(self._send_many(items, options, lambda sent: JobHandle(self, *sent)))

    @watched
    async def send_async(self, data: In = _NO_PAYLOAD, **options: Unpack[SendOptions]) -> AsyncJobHandle[Out]:
        """Like send, in any event loop."""
        return await AsyncQueue.send(cast(Any, self), data, **self._options(data, options))

    @watched
    async def send_many_async(self, items: Iterable[In | Message[In]], **options: Unpack[SendOptions]) -> list[AsyncJobHandle[Out]]:
        """Like send_many, in any event loop."""
        return await self._api.run_async(self._send_many(items, options, lambda sent: AsyncJobHandle(self, *sent)))

    def send_to_outbox(self, data: In = _NO_PAYLOAD, using: object = None, table: str = TABLE, **options: Unpack[SendOptions]) -> None:
        """Inserts the job into the outbox `table` in your transaction. "fastqueue relay" then sends it.

        `using` is as for send_on_commit, or a Connection of SQLAlchemy. It takes SendOptions except `set`.
        """
        send_to_outbox(self, self._entry(data, options), database_of(using), table)

    @watched
    async def send_to_outbox_async(
        self, data: In = _NO_PAYLOAD, using: object = None, table: str = TABLE, **options: Unpack[SendOptions]
    ) -> None:
        """Like send_to_outbox. `using` is an AsyncSession, an AsyncConnection or an alias of Django."""
        insert = partial(self.send_to_outbox, data, table=table, **options)
        await insert_async(insert, database_of(using), "send_to_outbox")


class Topic[In](Declared[In, None]):
    """A topic of an App. A send starts each job that has the topic in `on`."""


class JobType[In, Out](Declared[In, Out], TypedHandler):
    """A declared job. It is accepted wherever a queue or a handler is."""

    _is_of_app = True

    def job(self, key: Key | None = None, *, id: str | None = None, group: str | None = None) -> JobHandle[Out]:
        """Names a job by its `id`, or the open or else newest job with a `key`. `group` is as for Queue.job."""
        return JobHandle(self, id, False, None if id else _text("key", key), group)

    def job_async(self, key: Key | None = None, *, id: str | None = None, group: str | None = None) -> AsyncJobHandle[Out]:
        """Like job, with `key`, `id` and `group`, but you await the methods of the handle."""
        return AsyncJobHandle(self, id, False, None if id else _text("key", key), group)

    def schedule_for(
        self, id: str, cron: str, data: In = _NO_PAYLOAD, *, time_zone: str | tzinfo = DEFAULT_ZONE, **options: Unpack[SendOptions]
    ) -> None:
        """Like Queue.schedule_for, with `data`, `time_zone` and SendOptions. As in `send`, the declared key and group apply."""
        self._api.run(schedule_for(self, id, cron, data, time_zone, options))

    @watched
    async def schedule_for_async(
        self, id: str, cron: str, data: In = _NO_PAYLOAD, *, time_zone: str | tzinfo = DEFAULT_ZONE, **options: Unpack[SendOptions]
    ) -> None:
        """Like schedule_for, in any event loop."""
        await self._api.run_async(schedule_for(self, id, cron, data, time_zone, options))

    def unschedule_for(self, id: str) -> bool:
        """Deletes a customer's schedule. Returns False if there was none."""
        return self._api.run(unschedule_for(self, id))

    @watched
    async def unschedule_for_async(self, id: str) -> bool:
        """Like unschedule_for, in any event loop."""
        return await self._api.run_async(unschedule_for(self, id))

    def schedules(self, *, id: str = NOT_GIVEN, group: str = NOT_GIVEN) -> Iterator[CustomerSchedule]:
        """Like Queue.schedules, with `id` and `group`."""
        return iter(schedules(self, id, group))

    def schedules_async(self, *, id: str = NOT_GIVEN, group: str = NOT_GIVEN) -> AsyncIterator[CustomerSchedule]:
        """Like schedules, with `id` and `group`, for `async for`."""
        return aiter(schedules(self, id, group))

    def __call__(self, job: Job[In]) -> Any:
        if not (isinstance(job, list) if "batch" in self._given else hasattr(job, "data")):
            raise invalid(f"The function of {self.name} takes a Job. Use .send(payload), or testing.run in a test.")
        return self._handler()(job)

    def __reduce__(self) -> str:
        return self._handler().__qualname__

    def _handler(self) -> Callable[[Job[In]], Any]:
        if self._function is None:
            raise invalid(f"{self.name} is a remote job, so its handler is in another program.")
        return self._function

    def _handling(self, outer: tuple[Middleware, ...]) -> Handling:
        if "batch" not in self._given:
            return AppHandling(self, outer)
        if self._given["middleware"] or (outer and not self._given["skips_middleware"]):
            raise invalid(f"{self.name}: middleware wraps one job, and not a batch. Turn it off with @app.batch(middleware=[]).")
        return BatchHandling(AppHandling(self, ()), *self._given["batch"])
