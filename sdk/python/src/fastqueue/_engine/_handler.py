"""A handler with its middleware and the types of its queue. Threads, tasks, child processes and tests call it."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, AbstractContextManager, AsyncExitStack, ExitStack, suppress
from types import UnionType
from typing import Any, get_args, get_origin

from .. import _clock as time
from .. import _tracing
from .._awaiting import check_sends, dropped_sends, finished
from .._databases import _django
from .._databases._autocommit import restoring_autocommit
from .._endings import fatal
from .._errors import InvalidError, invalid
from .._forks import EndsForks
from .._hints import classes_in, evaluated, job_annotation, signature_of, unaliased
from .._job import Job
from .._log_context import current_job
from .._outcome import Failed, Outcome, after_error, after_return
from .._reason import decision_of
from .._steps._step_run import send_clean_up
from .._steps._step_timeout import spare_thread
from .._values._codec import Codec
from ._shape import can_be_middleware, takes_a_job

type Handler[In, Out] = Callable[[Job[In]], Out] | Callable[[Job[In]], Awaitable[Out]]
# This is no type statement, because the checks of options read it.
Middleware = Callable[[Job[Any]], AbstractContextManager[Any] | AbstractAsyncContextManager[Any]]
type Wait = Callable[[Job[Any], Awaitable[Any]], Any]  # runs a coroutine for a thread, and returns its value

_ASYNC_MIDDLEWARE = "Async middleware needs a handler with async def. Use @contextmanager for the others."
_SWALLOWED_RETRY = "swallowed_retry: middleware has caught the job's RetryAfter, so the job has not done its work. Raise the error again"
_JSON_CLASSES = {str, int, float, bool, type(None), list, dict, object, Any, UnionType, Mapping, Sequence}


def checked_middleware(given: object) -> tuple[Middleware, ...]:
    if not isinstance(given, Sequence) or not all(map(callable, given)):
        raise invalid(f"middleware must be a list of functions with @contextmanager, but is {given!r}.")
    for one in given:
        if not can_be_middleware(one):
            raise invalid(
                f"The middleware {one!r} must be a function that takes only the job. It needs one yield, where the "
                "handler runs, and @contextmanager or @asynccontextmanager."
            )
    return tuple(given)


def cancel_when_told(job: Job[Any], task: asyncio.Task[Any]) -> None:
    def cancel(cause: str | None) -> None:
        spare_thread(job, task)
        task.cancel(cause)

    def interrupt() -> None:
        with suppress(RuntimeError):  # the loop is closed
            task.get_loop().call_soon_threadsafe(cancel, job._cause)

    job._interrupt, job._task = interrupt, task
    if job.cancelled:
        interrupt()


class Handling:
    lifespan: Callable[[], Any] | None = None  # of its App

    def __init__(self, handler: Callable[[Job[Any]], Any], middleware: tuple[Middleware, ...], payloads: Codec, results: Codec) -> None:
        if not takes_a_job(handler) or inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
            raise invalid("The handler must be a function that takes a job, without yield.")
        self.is_async = inspect.iscoroutinefunction(handler) or inspect.iscoroutinefunction(type(handler).__call__)
        if not self.is_async and any(inspect.isasyncgenfunction(inspect.unwrap(one)) for one in middleware):
            raise invalid(_ASYNC_MIDDLEWARE)
        self.results = results
        self.start = self._await_inside_middleware if middleware and self.is_async else handler
        """Calls the handler. For an async one, that includes the middleware."""
        self._handler = handler
        self._middleware = middleware
        self._around = () if self.is_async else middleware
        self._payloads = payloads

    def __reduce__(self) -> tuple[Any, ...]:
        codecs = [(*codec._path, codec.is_text, codec.queue) for codec in (self._payloads, self.results)]
        return _restore, (self._handler, self._middleware, codecs)

    def _prepare(self, job: Job[Any]) -> None:
        job._payloads = self._payloads
        job._began = time.monotonic()

    def decode(self, job: Job[Any]) -> Job[Any]:
        self._prepare(job)
        try:
            job.data = self._payloads.decode(job._body())
        except InvalidError as error:
            raise fatal(f"invalid_payload: {error}") from None
        return job

    def run(self, job: Job[Any], wait: Wait) -> Outcome | None:
        before, job._handler = current_job.set(job), self._handler
        try:
            with _tracing.processing(job.queue, job._message):
                return self.attempt(job, wait)
        except BaseException as error:
            return after_error(job, error)
        finally:
            job._handler = None
            current_job.reset(before)
            _django.after_job()

    def attempt(self, job: Job[Any], wait: Wait) -> Outcome:
        """Raises the error of the job. If its steps have ended the run, they decide, whatever the handler has done."""
        before = dropped_sends.set([])
        try:
            with restoring_autocommit(job):
                value = self.call(job, wait)
            check_sends()
            if job._flow:
                job._flow.check_awaited()
        except BaseException as error:
            job._request_pauses(error)
            if not (job._flow and (job._flow.close() or send_clean_up(job._flow, error))):
                raise
            value = None
        finally:
            dropped_sends.reset(before)
        return (job._flow and job._flow.close() and job._flow.outcome()) or after_return(job, value, self.results)

    def call(self, job: Job[Any], wait: Wait) -> Any:
        """A lambda or a decorator around an async function also returns something to wait for."""
        self.decode(job)
        if not self._around:
            with EndsForks():
                value = self.start(job)
            return wait(job, value) if value is not None and inspect.isawaitable(value) else value
        wants_retry = False
        with ExitStack() as stack:
            for one in self._around:
                manager = one(job)
                if not isinstance(manager, AbstractContextManager):
                    raise TypeError(f"The middleware {one!r} has returned no context manager. {_ASYNC_MIDDLEWARE}")
                stack.enter_context(manager)
            try:
                with EndsForks():
                    started = self.start(job)
                value = wait(job, started) if inspect.isawaitable(started) else started
            except BaseException as error:
                job._request_pauses(error)
                if job._flow:
                    job._flow.changes.catch_up()
                if not (job._flow and job._flow.ended):
                    wants_retry = _wants_retry(job, error)
                    raise
                value = None
            return _for_middleware(job, value)
        if wants_retry:
            raise Failed(_SWALLOWED_RETRY)
        return None  # middleware has suppressed an error

    async def _await_inside_middleware(self, job: Job[Any]) -> Any:
        wants_retry = False
        async with AsyncExitStack() as stack:
            for one in self._middleware:
                manager = one(job)
                if isinstance(manager, AbstractAsyncContextManager):
                    await stack.enter_async_context(manager)
                else:
                    stack.enter_context(manager)
            try:
                with EndsForks():
                    value = await finished(await self._handler(job), job)
            except BaseException as error:
                job._request_pauses(error)
                if job._flow:
                    await job._flow.changes.catch_up_async()
                if not (job._flow and job._flow.ended):
                    wants_retry = _wants_retry(job, error)
                    raise
                value = None
            return _for_middleware(job, value)
        if wants_retry:
            raise Failed(_SWALLOWED_RETRY)
        return None


class TypedHandler:
    """A handler with types and middleware of its own, which the jobs of an App are."""

    def _handling(self, outer: tuple[Middleware, ...]) -> Handling:
        raise NotImplementedError


def handling_for(handler: Callable[[Job[Any]], Any], middleware: tuple[Middleware, ...], payloads: Codec, results: Codec) -> Handling:
    if isinstance(handler, TypedHandler):
        return handler._handling(middleware)
    if not (payloads.has_type or payloads.is_text) and (kind := _hinted_payload(handler)):
        payloads = Codec("payload", kind, queue=payloads.queue)
    return Handling(handler, middleware, payloads, results)


def _hinted_payload(handler: Any) -> object:
    """Returns Doc for Job[Doc]. A hint that plain JSON can already meet, such as Job[dict[str, int]], asks for no conversion."""
    with suppress(Exception):  # Hints can name what only a type checker imports.
        hint = unaliased(evaluated(handler, job_annotation(signature_of(handler))))
        if get_origin(hint) is Job and any(not hasattr(one, "__required_keys__") for one in classes_in(get_args(hint)[0]) - _JSON_CLASSES):
            return get_args(hint)[0]
    return None


def _wants_retry(job: Job[Any], error: BaseException) -> bool:
    """A failure of the last attempt gets no retry anyway, so middleware may discard that job."""
    decision = decision_of(error)
    if decision is None or decision.delay is None:
        return False
    return not (decision.is_failure and job.last_attempt)


def _for_middleware(job: Job[Any], value: Any) -> Any:
    """Instead of RunEnded, middleware sees a return for a wait, and the step's own error for a failed attempt."""
    if job._flow:
        job._flow.check_awaited()
        job._flow.outcome()
    check_sends()
    return value


def _restore(handler: Any, middleware: tuple[Middleware, ...], codecs: list[tuple[str, object, bool, str]]) -> Handling:
    payloads, results = (Codec(what, kind, is_text=is_text, queue=queue) for what, kind, is_text, queue in codecs)
    return Handling(handler, middleware, payloads, results)
