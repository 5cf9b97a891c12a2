"""The client for asyncio. Its classes have the methods of the blocking ones."""

import inspect
from collections.abc import AsyncIterator, Iterable, Sequence
from datetime import tzinfo
from functools import update_wrapper
from typing import TYPE_CHECKING, Any, Literal, Self, Unpack, overload

from ._awaiting import WatchedSend, dropped_sends
from ._customer_schedules import schedule_for, schedules, unschedule_for
from ._databases._outbox import TABLE
from ._databases._sessions import watch_sessions
from ._filter import JobFilter
from ._message import DEFAULT_ZONE, Message, SendOptions
from ._net._calls import Api
from ._newest_last import newest_last
from ._operations import JobCalls, OutputReader, QueueCalls, Timeout
from ._outbox_handle import AsyncOutboxHandle
from ._output import OutputChunk
from ._pages import NOT_GIVEN
from ._queue_settings import QueueSettings, QueueUpdate
from ._search import count, erase, find, members, search
from ._sets import SetCalls
from ._settings import ClientOptions, Settings
from ._status import CustomerSchedule, Erasure, FoundJob, JobCounts, JobStatus, SetStatus
from ._worker import Handler, Worker, WorkOptions

_WATCHED = ("send", "send_many", "schedule_for", "unschedule_for")


class AsyncJobHandle[Out](JobCalls[Out]):
    """A job, as its producer sees it."""

    async def status(self) -> JobStatus:
        """Returns the state, the progress, errors and steps of the job. Raises NotFoundError if it has ended and is not kept."""
        return await self._queue._api.run_async(self._status())

    async def result(self, timeout: Timeout = None) -> Out:
        """Waits for the end of a job that was sent with `keep`, and returns its result. Raises JobFailedError if it is not done.

        After `timeout` seconds, it raises WaitTimeoutError, and the job goes on. By default, it waits forever.
        If `if_exists` has cancelled the job, the error has the ID of the newer one in `replaced_by`.
        """
        return await self._queue._api.run_async(self._result(timeout))

    async def output(self, after: int = 0, timeout: Timeout = None) -> AsyncIterator[OutputChunk]:
        """Yields what a kept job writes with `job.output`, until it has ended in any way. `result` then tells how.

        `after` is the `end` of the last chunk that you have. It does not follow a newer job that replaces this one.
        If the job has not ended after `timeout` seconds, it raises WaitTimeoutError. By default, it waits forever.
        """
        reader = OutputReader(self, after, timeout)
        while not reader.has_ended:
            for chunk in await self._queue._api.run_async(reader.read()):
                yield chunk

    async def signal(self, name: str, value: object = None, *, idempotency_key: str | None = None) -> None:
        """Stores a signal in the job, for its `job.wait_for`. An early signal stays until a wait takes it.

        `value` is JSON of up to 256 KiB, and None by default. A retry at another node never stores it twice.
        Nor does another call with the same `idempotency_key` and value, while the cluster remembers it: 2 to 10 minutes,
        and for as long as the job has the signal.
        Raises NotFoundError if the job has finished, or was not sent yet.
        """
        await self._queue._api.run_async(self._signal(name, value, idempotency_key))

    async def retry(
        self, *, redo: str | Sequence[str] = (), redo_calls: str | Sequence[str] = (), keep_signals: bool = False, force: bool = False
    ) -> None:
        """Makes a job ready again that is dead or in its retry delay, or raises ConflictError. It needs the right manage.

        By default, saved steps stay, except for a failure of which the job has just died. `redo` names up to 100 steps that
        run again, or calls whose failed children do. It raises ConflictError unless the job is dead or an idle dead letter.
        `redo_calls` repeats all children of calls. `keep_signals` keeps a signal that did not fit, even if a newer one has come.
        `force` retries although that may repeat or undo work, as when a newer job with the key is open or done.
        """
        await self._queue._api.run_async(self._retry(redo, redo_calls, keep_signals, force))

    async def cancel(self, *, force: bool = False, keep_signals: bool = False) -> bool:
        """Cancels the job, also if it is running. Returns False if it has already finished.

        A job with compensations raises ConflictError: stop it, or drop them with `force`.
        With `keep_signals`, a new job gets the unread sends of if_exists="signal".
        """
        return await self._queue._api.run_async(self._cancel(force, keep_signals))

    async def stop(self, reason: str = "", *, force: bool = False, before_commit: bool = False) -> bool:
        """Like cancel, but the handler can clean up: its current or next wait or call raises Stopped.

        Only an `interruptible` queue interrupts a running handler. A job that has never run is cancelled. `reason` has up to
        256 bytes, and is empty by default. Returns False if the job has already finished.
        A job with compensations rolls back instead. If it is dead during its commit, that needs `force`.
        With `before_commit`, a job whose commit has begun goes on, and this raises ConflictError with the code "stop_too_late".
        """
        return await self._queue._api.run_async(self._stop(reason, force, before_commit))

    def via_outbox(self, using: object = None, table: str = TABLE) -> AsyncOutboxHandle:
        """Signals, stops or cancels the job of this handle's key through the outbox `table`, only if your transaction commits.

        `using` is a database alias of Django, by default "default", or an AsyncSession or AsyncConnection of SQLAlchemy.
        """
        return AsyncOutboxHandle(self, using, table)


class AsyncJobSet(SetCalls):
    """Counts the jobs that are sent with set=name, and sends its message when it is sealed and all have ended."""

    async def seal(self) -> SetStatus:
        """Says that all jobs are sent. From then on, only their follow-up jobs can join. A second seal changes nothing."""
        return await self._api.run_async(self._seal())

    async def status(self) -> SetStatus:
        """Returns the counts so far."""
        return await self._api.run_async(self._status())

    async def wait(self, timeout: Timeout = None) -> SetStatus:
        """Waits until the set has ended or expired. Only a sealed set can end.

        After `timeout` seconds, it raises WaitTimeoutError. By default, it waits forever.
        """
        return await self._api.run_async(self._wait(timeout))

    async def jobs[Out](self, *queues: QueueCalls[Any, Out]) -> AsyncIterator[FoundJob[Out]]:
        """Yields the members that have ended, with their results. Only dead ones and those with `keep` still exist.

        It reads all kept jobs of the `queues`, with the right receive, and checks their type of result. By default, it reads
        every queue that it may. Members that have moved to a dead-letter queue are left out.
        """
        for pages in await self._api.run_async(members(self, queues)):
            async for job in pages:
                yield job

    async def delete(self, *, cancel: bool = False) -> bool:
        """Deletes the set, which then never sends its job. Returns False if there was none.

        By default, its open jobs go on. `cancel` deletes them, and needs the right manage on their queues.
        """
        return await self._api.run_async(self._delete(cancel))


class AsyncQueue[In, Out](QueueCalls[In, Out]):
    """A queue whose payloads have the type In, and whose results have the type Out."""

    if not TYPE_CHECKING:  # a type checker would then accept any attribute

        def __getattribute__(self, name: str) -> Any:
            """Notices a send without await in a plain handler. The methods stay coroutine functions, which mocks rely on."""
            member = object.__getattribute__(self, name)
            if name in _WATCHED and dropped_sends.get() is not None and inspect.ismethod(member):
                return update_wrapper(WatchedSend(member), member)
            return member

    async def create(self, **settings: Unpack[QueueSettings]) -> Self:
        """Creates the queue with QueueSettings. An existing queue stays as it is, and any right on it is enough.

        If the given settings differ from those of that queue, it logs a warning. `update` changes them.
        It raises ConflictError if that queue lacks one of the `topics`, or is no topic or limiter despite that setting.
        By default, a queue holds a million jobs (`max_length`), gives each one 20 attempts in about eight hours
        (`max_attempts`, `max_retry_delay`), and keeps no results (`keep_finished`).
        """
        await self._api.run_async(self._create(settings))
        return self

    async def update(self, **settings: Unpack[QueueUpdate]) -> Self:
        """Changes the settings in a QueueUpdate, and leaves the others. It needs the right manage.

        Tags are added to the existing ones, but `topics` replaces all subscriptions.
        """
        await self._api.run_async(self._update(settings))
        return self

    async def details(self) -> dict[str, Any]:
        """Returns the settings and the numbers of messages, with the names of the API.

        A topic also has "published", "unheard" and "subscribers", and a subscriber "blocks_topics". Both have "missed".
        """
        return await self._api.run_async(self._details())

    async def delete(self) -> bool:
        """Deletes the queue with all its jobs. Returns False if there was none."""
        return await self._api.run_async(self._delete())

    async def send(self, data: In, **options: Unpack[SendOptions]) -> AsyncJobHandle[Out]:
        """Returns when a majority of the nodes has the job on disk. A retry at another node never stores it twice.

        SendOptions say when it runs (`delay`, `at`, `priority`, `group`), make it unique (`key`, `if_exists`), and
        add it to a `set`. It has a result only with `keep`, or in a queue with `keep_finished`.
        """
        if options.get("if_exists") in ("replace", "update"):
            async with newest_last(self._api, self.name, str(options.get("key"))):
                return AsyncJobHandle(self, *await self._api.run_async(self._send(data, options)))
        return AsyncJobHandle(self, *await self._api.run_async(self._send(data, options)))

    async def send_many(self, items: Iterable[In | Message[In]], **options: Unpack[SendOptions]) -> list[AsyncJobHandle[Out]]:
        """Sends any number of jobs in their order, with few requests. Raises BatchError if only some are stored.

        The SendOptions apply to every job, so give a `key` to each job with Message, and not here.
        """
        return await self._api.run_async(self._send_many(items, options, lambda sent: AsyncJobHandle(self, *sent)))

    def job(self, id: str | None = None, *, key: str | None = None, group: str | None = None, ended: bool = False) -> AsyncJobHandle[Out]:
        """Returns the handle of an earlier job by its `id` or `key`, without a request.

        A key names its newest job that has not ended, whatever the deduplication window. It needs the `group` if the queue
        has deduplicate_per_group. With `ended`, it otherwise names a dead or kept job, which `cancel` then deletes.
        """
        return AsyncJobHandle(self, id, False, key, group, ended)

    async def schedule(
        self, name: str, cron: str, data: In, *, time_zone: str | tzinfo = DEFAULT_ZONE, **options: Unpack[SendOptions]
    ) -> None:
        """Creates or updates a schedule, which sends the job at the times of `cron`, such as "15 2 * * *".

        `time_zone` is a ZoneInfo, or a name such as "Europe/Berlin". The default is UTC, and not the zone of this machine.
        All queues share the names of schedules. The job has up to 16 KiB, and SendOptions except `at` and `set`.
        """
        await self._api.run_async(self._schedule(name, cron, data, time_zone, options))

    async def unschedule(self, name: str) -> bool:
        """Deletes a schedule. Returns False if there was none."""
        return await self._api.run_async(self._unschedule(name))

    async def schedule_for(
        self, id: str, cron: str, data: In, *, time_zone: str | tzinfo = DEFAULT_ZONE, **options: Unpack[SendOptions]
    ) -> None:
        """Creates or replaces the schedule of one customer. The queue needs `max_schedules`, and the caller the permission send.

        `id` has up to 128 bytes, and belongs to this queue. `cron` and `time_zone` are as for `schedule`.
        The job has up to 1 KiB, and SendOptions except `at` and `set`. Give it the customer as its group, so that `erase` finds it.
        """
        await self._api.run_async(schedule_for(self, id, cron, data, time_zone, options))

    async def unschedule_for(self, id: str) -> bool:
        """Deletes a customer's schedule. Returns False if there was none. Jobs that it has sent stay."""
        return await self._api.run_async(unschedule_for(self, id))

    def schedules(self, *, id: str = NOT_GIVEN, group: str = NOT_GIVEN) -> AsyncIterator[CustomerSchedule]:
        """Yields the customers' schedules in the order of their IDs, or only those with an `id` or a `group`. It needs receive."""
        return aiter(schedules(self, id, group))

    async def create_set(self, name: str, data: In | None = None, *, exist_ok: bool = False, **options: Unpack[SendOptions]) -> AsyncJobSet:
        """Creates a set that sends `data` to this queue at its end, even if members have failed. By default, it only counts.

        Seal it after the last member, or it expires after a day. Its name stays taken for 7 days after its end.
        The job has up to 16 KiB, and SendOptions except `at`, `key`, `if_exists` and `set`.

        With `exist_ok`, a retried handler continues with the set of its earlier attempt. If that is sealed, this client skips
        its members until `seal`. If it is still open, members join again unless their `key` is taken, so give each one a key.
        """
        created = AsyncJobSet(self._api, name)
        await self._api.run_async(created._create(self, data, options, exist_ok))
        return created

    async def work(self, handler: Handler[In, Out], **options: Unpack[WorkOptions]) -> None:
        """Runs jobs until SIGTERM or Ctrl-C, or until its task is cancelled. Worker has the details.

        A job can run twice. By default, one runs at a time, without a time limit (see WorkOptions).
        """
        await Worker().add(self, handler, **options).run_async()


class AsyncClient:
    """The access to a cluster. Tasks and event loops can share it, and it need not be closed.

    `url` is the address of a node or a load balancer, or several of them. Its default is FASTQUEUE_URL, or else
    http://127.0.0.1:9080. ClientOptions has the credential, which by default is FASTQUEUE_API_KEY, and the timeouts.
    """

    def __init__(self, url: str | Sequence[str] | None = None, **options: Unpack[ClientOptions]) -> None:
        self._api = Api(Settings(url, options))

    @overload
    def queue(self, name: str, *, text: Literal[True]) -> AsyncQueue[str, str]: ...
    @overload
    def queue[In, Out](self, name: str, *, payload: type[In], result: type[Out]) -> AsyncQueue[In, Out]: ...
    @overload
    def queue[In](self, name: str, *, payload: type[In]) -> AsyncQueue[In, Any]: ...
    @overload
    def queue(self, name: str, *, payload: object = None, result: object = None, text: bool = False) -> AsyncQueue[Any, Any]: ...
    def queue(self, name: str, *, payload: object = None, result: object = None, text: bool = False) -> AsyncQueue[Any, Any]:
        """Names a queue, without a request. Call `create` if it may not exist.

        `payload` and `result` are types, such as dataclasses, which producers and workers check. By default, any JSON fits.
        With `text`, both are plain strings instead of JSON, like the bodies of "fastqueue send".
        """
        watch_sessions()
        return AsyncQueue(self._api, name, payload, result, text)

    def set(self, name: str) -> AsyncJobSet:
        """Names whichever set has this name, without a request. The handle from `create_set` never means a later set."""
        return AsyncJobSet(self._api, name)

    async def find(self, key: str, *, group: str | None = None) -> list[FoundJob[Any]]:
        """Returns the jobs with this key or ID, also dead and kept ones, from all queues that the caller may see.

        A queue with deduplicate_per_group is searched only if you give the `group`.
        """
        return await self._api.run_async(find(self._api, key, group))

    def jobs(self, **conditions: Unpack[JobFilter]) -> AsyncIterator[FoundJob[Any]]:
        """Yields the open and finished jobs that match a JobFilter, oldest first, from all queues with the permission receive.

        It requests pages as you go on. A job that changes its state meanwhile is neither missed nor repeated.
        """
        return aiter(search(self._api, conditions))

    async def count(self, **conditions: Unpack[JobFilter]) -> JobCounts:
        """Counts what `jobs` yields for a JobFilter, by queue and state. It stops at 10,000, and then sets `more`."""
        return await self._api.run_async(count(self._api, conditions))

    async def erase(self, *, group: str, prefix: str = NOT_GIVEN) -> Erasure:
        """Deletes the open jobs, finished jobs and customer schedules of a group, in all queues or those with a `prefix`.

        It needs the permission manage, and is safe to repeat. If it must keep something, such as a compensation,
        it deletes the rest, and then raises ErasureError.
        """
        return await self._api.run_async(erase(self._api, group, prefix))

    async def close(self) -> None:
        """Closes the idle connections. The client stays usable."""
        await self._api.close_async()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
