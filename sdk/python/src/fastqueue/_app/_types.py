"""Reads the types of a job from its hints, and applies them to deliveries."""

import asyncio
import inspect
import re
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass
from functools import partial
from types import SimpleNamespace, UnionType
from typing import TYPE_CHECKING, Any, Generic, Never, NoReturn, Union, get_args, get_origin, get_type_hints

from .._endings import fatal
from .._engine._handler import Handling, Middleware, checked_middleware
from .._errors import InvalidError, invalid
from .._job import Job
from .._operations import In
from .._outcome import Failed
from .._values._codec import Codec
from .._warnings import warn

if TYPE_CHECKING:
    from ._declared import JobType

DEAD_ATTRIBUTES = {field: f"fastqueue.dead.{field}" for field in ("id", "queue", "error")}


@dataclass(frozen=True)
class Dead(Generic[In]):
    """What the job of `on_dead` gets: the `payload`, `id`, `queue` and last `error` of the dead job.

    Without a type, a payload that is not JSON is a str.
    """

    payload: In
    id: str = ""
    queue: str = ""
    error: str = ""


def is_bare_wrapper(function: Callable[..., Any]) -> bool:
    """Recognizes what a decorator without functools.wraps returns."""
    is_nested = "<locals>" in getattr(function, "__qualname__", "")
    return is_nested and str(inspect.signature(function)).startswith("(*")


def hinted_types(name: str, function: Callable[..., Any], is_batch: bool = False) -> tuple[object, object]:
    """Returns the types of the payload and the result. None means any JSON."""
    inner = function.func if isinstance(function, partial) else function
    inner = inspect.unwrap(inner if inspect.isroutine(inner) else type(inner).__call__)
    try:
        signature = inspect.signature(function)
        given = [one.annotation for one in signature.parameters.values()] or [None]
        # A decorator can put its own arguments first. The types of those may exist only for the type checker.
        own = next((hint for hint in given if re.search(r"\bJob\b", str(hint))), given[0])
        raw = {key: hint for key, hint in (("job", own), ("return", signature.return_annotation)) if hint is not signature.empty}
        # Without localns, Job["Doc"] would keep the class of the first module that has this hint.
        hints = get_type_hints(SimpleNamespace(__annotations__=raw), getattr(inner, "__globals__", {}), localns={})
    except (NameError, AttributeError) as error:
        advice = "Define or import the type at the top level of the module, and not under TYPE_CHECKING."
        raise invalid(f"Cannot read the hints of {name}: {error}. {advice}") from None
    hint, result = (_item_type(hints.get(key)) if is_batch else hints.get(key) for key in ("job", "return"))
    job = hint if (get_origin(hint) or hint) in (Job, Any) else None
    if job is None and signature.empty not in given:
        wanted = "a list, such as jobs: list[Job[Doc]]" if is_batch else "a Job, such as job: Job[Doc]"
        raise invalid(f"The function of {name} must take {wanted}. The payload is job.data.")
    return next(iter(get_args(job)), None), None if result in (type(None), Any, NoReturn, Never) else result


def _item_type(hint: Any, is_item: bool = False) -> Any:
    """Returns int for list[int | Exception], and None for an unknown container."""
    if get_origin(hint) in (Union, UnionType):
        kinds = tuple(filter(None, (_item_type(one, is_item) for one in get_args(hint))))
        return Union[kinds] if kinds else None  # noqa: UP007
    if is_item or hint in (Any, type(None)):
        return None if isinstance(hint, type) and issubclass(hint, BaseException) else hint
    is_list = (get_origin(hint) or hint) in (list, tuple, Sequence, Collection, Iterable)
    return _item_type(next(iter(get_args(hint)), Any), True) if is_list else None


class DeadPayloads(Codec):
    """The body of a notice is the payload of the dead job. The other fields are attributes."""

    def encode(self, value: object) -> str:
        if not isinstance(value, Dead):
            raise invalid(f"The payload of {self.queue} must be a Dead, such as Dead(doc, error=...).", "invalid_payload")
        return super().encode(value.payload)

    def decode(self, text: str) -> Any:
        try:
            return super().decode(text)
        except InvalidError:
            _, kind = self._path
            if kind in (None, Any, object):
                return text  # the job may have died because its body is not JSON
            raise


def payload_codec(queue: str, kind: object) -> Codec:
    if (get_origin(kind) or kind) is Dead:
        return DeadPayloads("payload", next(iter(get_args(kind)), None), queue=queue)
    return Codec("payload", kind, queue=queue)


class _UntypedResults(Codec):
    def __init__(self, declared: "JobType[Any, Any]") -> None:
        super().__init__("result", queue=declared.name)
        self._declared = declared

    def can_drop(self, job: Job[Any]) -> bool:
        """A delivery does not say whether a parent waits for it, so this asks the cluster."""
        if asyncio._get_running_loop():
            raise BlockingIOError
        return job._is_test or self._declared.job(id=job.id).status().parent is None


class AppHandling(Handling):
    def __init__(self, declared: "JobType[Any, Any]", outer: tuple[Middleware, ...]) -> None:
        results = declared._results if declared._results.has_type else _UntypedResults(declared)
        middleware = outer + checked_middleware(declared._given["middleware"])
        super().__init__(declared._handler(), middleware, declared._payloads, results)
        self._arguments = (declared, outer)
        self.lifespan = declared._app._lifespan
        # The other modes suit child jobs and compensations, which look like sends without a key.
        self._expects_key = declared._given.get("if_exists") == "once"

    def __reduce__(self) -> tuple[Any, ...]:
        return AppHandling, self._arguments

    def _warn_of_missing_key(self, job: Job[Any]) -> None:
        sender = job._system("SenderId")  # schedules, notices of on_dead and tests have none
        if not sender or job.topic or job.died_in or "fastqueue.set" in job.attributes:
            return
        self._expects_key = False
        text = (
            f'Job {job.id} of sender {sender} in {job.queue} has no key, so "once" does not apply, '
            "and duplicates can run. Give each sender the key and if_exists, also in app.remote. "
            "A child job or compensation never has a key, and needs an idempotent handler."
        )
        warn("missing_key", text, job, self._arguments[0]._handler())

    def decode(self, job: Job[Any]) -> Job[Any]:
        if self._expects_key and not job.key:
            self._warn_of_missing_key(job)
        self._prepare(job)
        try:
            job.data = self._payloads.decode(job._message["Body"])
        except InvalidError as error:  # during a deploy, a newer worker may understand it
            raise (fatal if job.last_attempt else Failed)(f"invalid_payload: {error}") from None
        if type(self._payloads) is DeadPayloads:
            job.data = Dead(job.data, *(job.attributes.get(name, "") for name in DEAD_ATTRIBUTES.values()))
        return job
