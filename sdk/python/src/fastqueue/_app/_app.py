"""The declarations of an application."""

import os
import re
import sys
import traceback
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from datetime import timedelta
from functools import partial, update_wrapper
from importlib import import_module
from typing import Any, ClassVar, Protocol, Unpack, overload

from .._async_client import AsyncClient
from .._client import Client
from .._databases import _django
from .._engine._shape import can_be_middleware
from .._errors import InvalidError, invalid
from .._job import Job
from .._net._calls import Api
from .._operations import checked_name
from .._worker import Worker, WorkOptions
from . import _options
from ._declared import Declared, JobType, Topic
from ._deployment import Deployment
from ._limiter import Limiter, LimiterOptions
from ._options import JobDefaults, JobOptions, RemoteOptions, TopicOptions, check_combination, check_types, queue_fields
from ._types import DeadPayloads, hinted_types, is_bare_wrapper
from ._work import AppWorker

type _Results[Out] = Sequence[Out | BaseException]
_Lifespan = Callable[["App"], AbstractContextManager[Any] | AbstractAsyncContextManager[Any]]


class _Decorator(Protocol):
    @overload
    def __call__[In, Out](self, function: Callable[[Job[In]], Awaitable[Out]], /) -> JobType[In, Out]: ...
    @overload
    def __call__[In, Out](self, function: Callable[[Job[In]], Out], /) -> JobType[In, Out]: ...


class _BatchDecorator(Protocol):
    @overload
    def __call__[In, Out](self, function: Callable[[list[Job[In]]], _Results[Out] | Awaitable[_Results[Out]]], /) -> JobType[In, Out]: ...
    @overload
    def __call__[In](self, function: Callable[[list[Job[In]]], object], /) -> JobType[In, Any]: ...


class App:
    """The jobs of an application, whose queues begin with its name and a dot. It makes no request until you use it.

    Without a `client`, it then reads FASTQUEUE_URL and FASTQUEUE_API_KEY. JobDefaults are QueueSettings and
    WorkOptions for each of its jobs. `lifespan` takes the app, and returns a context manager or an async one.
    Each worker process enters it before its first job, and leaves it after its last one.
    """

    _test_binding: ClassVar[Callable[[Api | None], Api] | None] = None  # the fixture sets a new one for each test
    _test_nodes: ClassVar[set[str]] = set()  # the URLs of those that run

    def __init__(
        self, name: str, *, client: Client | AsyncClient | None = None, lifespan: _Lifespan | None = None, **defaults: Unpack[JobDefaults]
    ) -> None:
        self.name = checked_name("queue or app", name)
        if "." in name:
            raise invalid(f'The name of an app has no dot, but is {name!r}. Use "-" or "_".')
        check_types(f"App {name}", defaults, _options.OF_APP)
        if not isinstance(client, Client | AsyncClient | None):
            raise invalid(f"client must be a Client or an AsyncClient, but is a {type(client).__name__}.")
        if lifespan is not None and not can_be_middleware(lifespan):
            raise invalid("lifespan must be a function that takes the app, with one yield and @contextmanager or @asynccontextmanager.")
        self._lifespan = partial(lifespan, self) if lifespan else None
        self._given_api = client._api if client else None
        self._default_api: Api | None = None
        self._defaults = defaults
        self._declared: dict[str, Declared[Any, Any]] = {}
        self._deployment = Deployment(self)
        self._origins: dict[str, tuple[object, object]] = {}  # the name and code of each declaring module
        self._discovers = False  # The modules of discover() still have to be imported.
        self._module = _running_module()[0]
        _django.watch()

    @overload
    def job[In, Out](self, function: Callable[[Job[In]], Awaitable[Out]], /, **options: Unpack[JobOptions]) -> JobType[In, Out]: ...
    @overload
    def job[In, Out](self, function: Callable[[Job[In]], Out], /, **options: Unpack[JobOptions]) -> JobType[In, Out]: ...
    @overload
    def job(self, /, **options: Unpack[JobOptions]) -> _Decorator: ...
    def job(self, function: Any = None, /, **options: Unpack[JobOptions]) -> Any:
        """Declares a `function` as a job with its own queue. Its hints give the types of the payload and the result.

        JobOptions are QueueSettings, WorkOptions, and name, key, if_exists, debounce, group, on, cron and time_zone.
        By default, a job has 20 attempts in about eight hours, and stays for a day after its end.
        """
        if function is None:
            return partial(self.job, **options)
        return self._declare(options, None, function)

    def batch(self, *, size: int, wait: float | timedelta = 0.5, by_group: bool = False, **options: Unpack[JobOptions]) -> _BatchDecorator:
        """Declares a job whose function takes a list of up to `size` jobs, collected for up to `wait` seconds.

        The function returns None, or a result or an exception for each job, in their order. If it raises, all are
        retried in smaller batches. JobOptions are as for job, but concurrency counts batches (default: 2).
        With `by_group`, each batch has the jobs of one group, or only jobs without a group.
        """
        return partial(self._declare, options, (size, wait, by_group))

    def _declare(self, options: JobOptions, batch: tuple[int, object, object] | None, function: Any) -> Any:
        if not callable(function) or isinstance(function, Declared):
            raise invalid(f'app.job takes a function, but got {function!r}. Name a job with @app.job(name="...").')
        name = self._own_name(options.get("name", getattr(function, "__name__", "")))
        if "name" not in options and is_bare_wrapper(function):
            raise invalid(f"{name}: a decorator hides the name and the hints of this job. Give it functools.wraps, or use name=.")
        check_types(name, options, _options.OF_JOB)
        check_combination(name, given := _options.with_defaults(self._defaults, options))
        if any(isinstance(one, JobType) for one in given.get("on", ())):
            raise invalid(f"{name}: on takes topics from app.topic, and no jobs.")
        if isinstance(limiter := given.get("limited_by"), Declared):
            raise invalid(f"{name}: limited_by takes a limiter from app.limiter or its full name, but {limiter.name} is a job or topic.")
        if "time_zone" in options and "cron" not in options:
            raise invalid(f"{name}: time_zone needs cron.")
        given = _options.for_batches(name, given, options, *batch) if batch else given
        job = JobType[Any, Any](self, name, given, partial(hinted_types, name, function, bool(batch)))
        update_wrapper(job, function, updated=())
        job._function = function
        try:
            _check_hints(job)
            job._handling(())  # checks the shapes of the function and its middleware
        except InvalidError as error:
            if not isinstance(error.__context__, NameError | AttributeError):  # the class may be defined later
                raise
        job._settings = queue_fields(given | ({"topics": given["on"]} if "on" in given else {}))
        if "if_exists" in given:
            job._settings["if_exists"] = given["if_exists"]
        return self._add(job)

    @overload
    def remote[In, Out](self, name: str, payload: type[In], result: type[Out], **options: Unpack[RemoteOptions]) -> JobType[In, Out]: ...
    @overload
    def remote[In](self, name: str, payload: type[In], **options: Unpack[RemoteOptions]) -> JobType[In, Any]: ...
    @overload
    def remote(self, name: str, payload: object = None, result: object = None, **options: Unpack[RemoteOptions]) -> JobType[Any, Any]: ...
    def remote(self, name: str, payload: object = None, result: object = None, **options: Unpack[RemoteOptions]) -> Any:
        """Declares a job that another program creates and runs. A name with a dot is a full queue name.

        `payload` and `result` are types. RemoteOptions are key, if_exists, debounce and group.
        """
        check_types(name, options, RemoteOptions.__annotations__)
        check_combination(name, options)
        job = JobType[Any, Any](self, self._full_name(name), options, lambda: (payload, result))
        job._is_remote = True
        return self._add(job)

    @overload
    def topic[In](self, name: str, payload: type[In], **options: Unpack[TopicOptions]) -> Topic[In]: ...
    @overload
    def topic(self, name: str, payload: object = None, **options: Unpack[TopicOptions]) -> Topic[Any]: ...
    def topic(self, name: str, payload: object = None, **options: Unpack[TopicOptions]) -> Any:
        """Declares a topic with the type `payload`. TopicOptions are key, group and the settings of topics.

        The topic has the `labels` of the app, unless you give it others. Its subscribers inherit only those.
        """
        check_types(name, options, _options.OF_TOPIC)
        if "key" in options and not options.get("deduplication_window"):
            why = "a topic drops each message whose key it has seen within that many seconds, even if the payload differs"
            raise invalid(f"{name}: key needs deduplication_window, because {why}.")
        topic = Topic[Any](self, self._own_name(name), options, lambda: (payload, None))
        labels = {"labels": self._defaults["labels"]} if "labels" in self._defaults else {}
        topic._settings = {"topic": True} | queue_fields({**labels, **options})
        return self._add(topic)

    def limiter(self, name: str, **options: Unpack[LimiterOptions]) -> Limiter:
        """Declares limits that apply to all jobs together that have the result in `limited_by`.

        LimiterOptions are max_leased, max_leased_per_group, max_per_second, max_per_period,
        max_per_period_per_group, rate_period and tags. The defaults of the app do not apply.
        """
        if "." in str(name):
            raise invalid(f'The name of a limiter has no dot. To join the limiter of another app, use limited_by="{name}" in your job.')
        check_types(name, options, LimiterOptions.__annotations__)
        declared = Declared[Any, Any](self, self._own_name(name), {}, lambda: (None, None))
        declared._settings = {"limiter": True} | queue_fields(options)
        self._add(declared)
        return Limiter(declared.name, declared.queue)

    def discover(self) -> None:
        """Includes the module `jobs` of each installed Django app, and sets Django up if necessary.

        That happens only when a worker, a command or a publish needs all jobs, so any module can call this.
        All workers of this process then return pooled connections after each job.
        """
        self._discovers = _django.recycles = True

    def worker(self, *, only: Sequence[str] | None = None, health_port: int | None = None, **options: Unpack[WorkOptions]) -> Worker:
        """Returns a Worker that you run and stop yourself, as in a web server with handle_signals=False.

        `only` and `health_port` are as for work. WorkOptions override those of each job.
        """
        return AppWorker(self, only, health_port, options)

    def work(self, *, only: Sequence[str] | None = None, health_port: int | None = None, until_empty: bool = False) -> None:
        """Creates what is missing, and runs all jobs, or `only` the named ones, until SIGTERM or Ctrl-C.

        `health_port` serves /health and /ready on all interfaces. `until_empty` is as for Worker.
        """
        AppWorker(self, only, health_port, {"until_empty": until_empty}).run()

    async def work_async(self, *, only: Sequence[str] | None = None, health_port: int | None = None, until_empty: bool = False) -> None:
        """Like work, with `only`, `health_port` and `until_empty`, in this event loop. Cancel its task to stop it."""
        await AppWorker(self, only, health_port, {"until_empty": until_empty}).run_async()

    def sync(self, *, prune: bool = False) -> list[str]:
        """Makes the cluster match the declarations, and returns a line for each change. It deletes no queue.

        `prune` pauses the schedules and ends the subscriptions of jobs that are no longer declared, and resets the
        settings that you have removed from the code. Without it, a rename that would strand open jobs is an error.
        """
        self._check()
        return self._api().run(self._deployment.sync(self._api(), prune))

    def export(self) -> dict[str, Any]:
        """Returns the queues and schedules, without a request. "fastqueue apply" takes them as JSON."""
        self._check()
        return self._deployment.export()

    def _api(self) -> Api:
        if App._test_binding:
            return App._test_binding(self._given_api)
        if Declared._recording is not None:
            return Declared._recording._api
        if self._given_api:
            return self._given_api
        is_test = "PYTEST_CURRENT_TEST" in os.environ or ("_pytest" in sys.modules and "PYTEST_VERSION" in os.environ)
        if is_test and "PYTEST_FASTQUEUE" not in os.environ:
            advice = "Give the test the fixture fastqueue_client, use App(name, client=...), or set PYTEST_FASTQUEUE=1."
            raise invalid(f"Under pytest, the app {self.name} does not use FASTQUEUE_URL, which can be a real cluster. {advice}")
        self._default_api = self._default_api or Client()._api
        if getattr(sys.modules.get("unittest.signals"), "_results", None):  # a test runner is active
            self._check_test_node(self._default_api.settings.addresses[0].url)
        return self._default_api

    def _check_test_node(self, url: str) -> None:
        if url not in App._test_nodes and "PYTEST_FASTQUEUE" not in os.environ:
            problem = f"In a test, the app {self.name} does not use FASTQUEUE_URL ({url}), which can be a real cluster"
            raise invalid(f"{problem}. Use testing.recording() or testing.bound(), give the App a client, or set PYTEST_FASTQUEUE=1.")

    def _import_jobs(self) -> None:
        if self._discovers:
            _django.set_up()
            import_module("django.utils.module_loading").autodiscover_modules("jobs")
            self._discovers = False

    def _own(self) -> list[Declared[Any, Any]]:
        return [one for one in list(self._declared.values()) if not one._is_remote]

    def _check(self) -> None:
        self._import_jobs()
        for one in self._declared.values():
            _check_hints(one)

    def _own_name(self, name: str) -> str:
        if not isinstance(name, str) or not re.fullmatch(r"[A-Za-z0-9_-]+", name):
            raise invalid(f'The name of a job or topic has letters, digits, "-" and "_", but is {name!r}. Choose one with name=.')
        return f"{self.name}.{name}"

    def _full_name(self, name: str) -> str:
        return name if "." in checked_name("queue", name) else self._own_name(name)

    def _add(self, one: Declared[Any, Any]) -> Declared[Any, Any]:
        module, code = _running_module()
        if one.name in self._declared:
            earlier_module, earlier_code = self._origins[one.name]
            if module != earlier_module or code is earlier_code:
                raise invalid(f"{one.name} is declared twice. Give one of them another name, as in @app.job(name=...).")
        self._declared[one.name], self._origins[one.name] = one, (module, code)
        self._deployment.forget()
        _django.app_modules[str(module)] = self._module
        return one


def _running_module() -> tuple[object, object]:
    """Returns its name, and its code, which is another object after a reload."""
    for frame, _ in traceback.walk_stack(sys._getframe()):
        if frame.f_code.co_name == "<module>":
            return frame.f_globals.get("__name__"), frame.f_code
    return None, None


def _check_hints(job: Declared[Any, Any]) -> None:
    target = job._given.get("on_dead")
    if "on_dead" in job._given and not (isinstance(target, JobType) and isinstance(target._payloads, DeadPayloads)):
        raise invalid(f"{job.name}: on_dead must be a declared job that takes Job[Dead[...]], but is {target!r}.")
    payloads, _ = job._payloads, job._results
    if "cron" in job._given:
        try:
            payloads.encode(None)
        except InvalidError:
            raise invalid(f"{job.name}: cron sends no payload. Use Job[None], or a type that allows None.") from None
