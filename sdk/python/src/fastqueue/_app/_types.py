"""Reads the types of a job from its hints, and applies them to deliveries."""

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from types import UnionType
from typing import Annotated, Any, Never, NoReturn, Union, get_args, get_origin

from .._endings import fatal
from .._engine._handler import Handling, Middleware, checked_middleware
from .._errors import InvalidError, invalid
from .._hints import evaluated, job_annotation, signature_of, unaliased
from .._job import Job
from .._outcome import ClaimKey, Failed
from .._values._codec import Codec
lazy from ._declared import JobType

DEAD_ATTRIBUTES = {field: f"fastqueue.dead.{field}" for field in ("id", "queue", "error")}


@dataclass(frozen=True)
class Dead[In]:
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
    return is_nested and str(signature_of(function)).startswith("(*")


def hinted_types(name: str, function: Callable[..., Any], is_batch: bool = False) -> tuple[object, object]:
    """Returns the types of the payload and the result. None means any JSON."""
    signature = signature_of(function)
    given = [one.annotation for one in signature.parameters.values()] or [None]
    try:
        hints = unaliased(evaluated(function, job_annotation(signature))), evaluated(function, signature.return_annotation)
    except (NameError, AttributeError) as error:
        advice = "Define or import the type at the top level of the module, and not under TYPE_CHECKING."
        raise invalid(f"Cannot read the hints of {name}: {error}. {advice}") from None
    hint, result = map(_item_type, hints) if is_batch else hints
    hint = unaliased(get_args(hint)[0] if get_origin(hint) is Annotated else hint)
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

    def encode(self, value: object, *, is_exact: bool = False, may_drop: bool = False) -> str:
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


class AppHandling(Handling):
    def __init__(self, declared: JobType[Any, Any], outer: tuple[Middleware, ...]) -> None:
        middleware = outer + checked_middleware(declared._given["middleware"])
        super().__init__(declared._handler(), middleware, declared._payloads, declared._results)
        self._arguments = (declared, outer)
        self.lifespan = declared._app._lifespan
        self._has_key = "key" in declared._given

    def __reduce__(self) -> tuple[Any, ...]:
        return AppHandling, self._arguments

    def _claim_key(self, job: Job[Any]) -> None:
        """Ends the run of a job without its declared key. Jobs of schedules, tests and replays have no sender."""
        if job._system("SenderId") and not job._system("Claimed") and "Level" in job._message:
            given, key = self._arguments[0]._given, ""
            with suppress(Exception):  # A payload without a key has no duplicates.
                key = self._arguments[0]._label("key", job.data)
            raise ClaimKey(key, given.get("if_exists") or "replace", given.get("debounce") or 0)

    def decode(self, job: Job[Any]) -> Job[Any]:
        self._prepare(job)
        try:
            job.data = self._payloads.decode(job._body())
        except InvalidError as error:  # during a deploy, a newer worker may understand it
            raise (fatal if job.last_attempt else Failed)(f"invalid_payload: {error}") from None
        if type(self._payloads) is DeadPayloads:
            job.data = Dead(job.data, *(job.attributes.get(name, "") for name in DEAD_ATTRIBUTES.values()))
        if self._has_key and not job.key:
            self._claim_key(job)
        return job
