"""Sets Django up, and keeps the database connections of jobs usable."""

import asyncio
import select
import sys
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from importlib import import_module
from typing import Any
from weakref import WeakKeyDictionary

from .._log_context import current_job
from .._net._calls import log
from .._warnings import warn_once

_TRUSTED_SECONDS = 1  # for which a connection without a sign of trouble needs no test query

has_set_up = False  # by this library, and not by the program
recycles = False  # pooled connections after each job. A program without App.discover may rely on their session state
_exhausted_pools: set[str] = set()  # by the alias of their database
app_modules: dict[str, object] = {}  # for each module that declares jobs, the module of their App
rollbacks = WeakKeyDictionary[Any, int]()  # for each connection, the transactions that jobs have left open
_by_thread = WeakKeyDictionary[threading.Thread, list[Any]]()  # Django's own lookup is slow


def set_up() -> None:
    global has_set_up
    import django.apps

    if not django.apps.apps.loading:  # it stays true afterwards
        has_set_up = True
        django.setup()


def importing[T](load: Callable[[], T]) -> T:
    """Tries without the setup first, because a module may prepare the environment for its own."""
    try:
        return load()
    except Exception as error:
        if type(error).__name__ != "AppRegistryNotReady":
            raise
    # If the failed import has dropped the module of an App, its jobs must be declared on the new one.
    stale = [name for name, home in app_modules.items() if home not in sys.modules and name in sys.modules]
    for name in stale:
        del sys.modules[name]
    set_up()
    loaded = load()
    for name in stale:
        import_module(name)
    return loaded


def prepare_retry(error: BaseException) -> None:
    """A failed job may have been the first code to import Django."""
    if type(error).__name__ == "AppRegistryNotReady":
        try:
            set_up()
        except Exception:
            log.exception("Cannot set Django up. Correct this error, and restart the worker")
    watch()


def _has_input(connection: Any) -> bool:
    """A server that ends a session makes its socket readable. Some drivers hide the socket."""
    with suppress(Exception):
        poll = select.poll()
        poll.register(connection.connection, select.POLLIN)
        return bool(poll.poll(0))
    return False


def _is_usable(connection: Any) -> bool:
    with suppress(Exception):
        connection.connection.cursor().close()  # for SQLite, is_usable is always true
        return bool(connection.is_usable())
    return False


def without_autocommit() -> list[Any]:
    """Returns the connections for which the program has turned autocommit off."""
    opened = (one for one in connections() if one.connection and one.settings_dict["AUTOCOMMIT"])
    return [one for one in opened if not one.autocommit and not one.in_atomic_block]


def note_rollback(connection: Any) -> bool:
    """Call it before a rollback or a close. Reports whether that drops a transaction."""
    if is_open := has_manual_transaction(connection):
        rollbacks[connection] = rollbacks.get(connection, 0) + 1
    return is_open


def has_manual_transaction(connection: Any) -> bool:
    """Only the drivers of PostgreSQL and SQLite tell whether a transaction has begun."""
    if connection.autocommit or connection.in_atomic_block or not (driver := connection.connection):
        return False
    return bool(getattr(getattr(driver, "info", None), "transaction_status", getattr(driver, "in_transaction", True)))


class _HealthCheck:
    """Closes a broken or aged connection when a job first uses it, in whichever thread.

    Django calls it before each query and transaction. Later in a job, a new connection would
    hide the loss of session state, such as a lock.
    """

    def __init__(self, connection: Any) -> None:
        self.established: object = None  # Django also calls this while it connects
        self._connection = connection
        self._jobs = [job] if (job := current_job.get()) else []  # async jobs share a connection
        self._checked = time.monotonic()

    def __call__(self) -> None:
        connection, job = self._connection, current_job.get()
        if job and job not in self._jobs:
            self._jobs = [job, *(one for one in self._jobs if one._handler)]
            is_open = connection.connection and connection.connection is self.established
            if is_open and not connection.in_atomic_block and self._must_close():
                with suppress(Exception):
                    connection.close()
        is_manual = not connection.autocommit and not connection.in_atomic_block and connection.settings_dict["AUTOCOMMIT"]
        if job and is_manual and sys._getframe(1).f_code.co_name != "set_autocommit":  # as at the end of an atomic block
            job._manual_transactions = {connection: rollbacks.get(connection, 0)} | (job._manual_transactions or {})
        type(connection).close_if_health_check_failed(connection)

    @property
    def has_served_job(self) -> bool:
        return bool(self._jobs)

    @property
    def is_idle(self) -> bool:
        """Reports whether jobs have used the connection, and all of them have ended."""
        return self.has_served_job and not any(job._handler for job in self._jobs)

    def _must_close(self) -> bool:
        connection, now = self._connection, time.monotonic()
        has_age = connection.settings_dict["CONN_MAX_AGE"] and connection.close_at
        if has_age and now >= connection.close_at and len(self._jobs) == 1:
            return True
        is_due = connection.autocommit and now > self._checked + _TRUSTED_SECONDS
        if is_due or connection.errors_occurred or _has_input(connection):
            connection.errors_occurred, self._checked = False, now
            return not _is_usable(connection)
        return False


def _is_pooled(connection: Any) -> bool:
    return bool(connection.settings_dict["OPTIONS"].get("pool"))


def _count_kept(alias: str) -> int:
    """Counts the open connections of jobs and of the main thread. Those of web requests soon return."""
    return sum(
        thread is threading.main_thread() or getattr(one.close_if_health_check_failed, "has_served_job", False)
        for reference in _by_thread.keyrefs()  # a copy, because other threads add themselves
        if (thread := reference())
        for one in _by_thread[thread]
        if one.alias == alias and one.connection
    )


def _must_return(connection: Any) -> bool:
    """Reports whether a connection is closed after a job, or goes back to its pool."""
    if not _is_pooled(connection):
        return bool(connection.settings_dict["CONN_MAX_AGE"] == 0)
    if recycles or connection.alias in _exhausted_pools:
        return True
    stats = connection.pool.get_stats()
    is_wanted = stats.get("requests_waiting") or stats.get("requests_errors")
    if not is_wanted or _count_kept(connection.alias) < stats["pool_max"]:
        return False
    _exhausted_pools.add(connection.alias)
    warn_once(
        f'The pool of the database "{connection.alias}" has no connection left for other threads, so jobs now return theirs, '
        "and cannot rely on session state. Raise its max_size, or lower the concurrency."
    )
    return True


def _check_in_pool(pool: Any, connection: Any) -> None:
    """Drops all broken connections together. psycopg's pool would sleep 1, 2, 4... seconds between them."""
    try:
        pool.check_connection(connection)
    except Exception:
        pool.check()
        raise


def _connected(connection: Any, **_: object) -> None:
    watch()
    if not (current_job.get() and (pool := getattr(connection, "pool", None))):
        return
    if (check := getattr(pool, "_check", None)) and check is pool.check_connection:  # CONN_HEALTH_CHECKS
        pool._check = partial(_check_in_pool, pool)
    if _has_input(connection) and not _is_usable(connection):
        connection.close()  # the pool drops it, and has another one
        connection.connect()


def watch() -> None:
    """Notes the connections of this thread, and all that any thread opens later."""
    handler = getattr(sys.modules.get("django.db"), "connections", None)
    if handler is None or sys.modules["django"].VERSION < (4, 1):
        return
    from django.db.backends.signals import connection_created

    connection_created.connect(_connected)
    own = _by_thread.setdefault(threading.current_thread(), [])
    if "settings" in vars(handler) and not asyncio._get_running_loop():  # never load them early
        own[:] = handler.all(initialized_only=True)
        for connection in own:
            check = vars(connection).setdefault("close_if_health_check_failed", _HealthCheck(connection))
            check.established = connection.connection


def connections() -> Sequence[Any]:
    """Returns those of this thread, or of the thread that waits for this code in async_to_sync."""
    if "django.db" not in sys.modules:
        return ()
    if (thread := threading.current_thread()) not in _by_thread:
        watch()
    if asyncio._get_running_loop() and (sync := sys.modules.get("asgiref.sync")):
        thread = getattr(getattr(sync.AsyncToSync.executors, "current", None), "_work_thread", thread)
    return _by_thread.get(thread, ())


def release(applies: Callable[[Any], bool] = lambda _: True) -> None:
    """Closes the connections of this thread, which returns pooled ones to their pool."""
    for connection in connections():
        with suppress(Exception):  # only psycopg's pool has statistics
            if connection.connection and not connection.in_atomic_block and applies(connection):
                note_rollback(connection)
                connection.close()


def after_job() -> None:
    """Closes what Django would close after a request, so that a tenant or role does not reach the next job."""
    if "django.db" in sys.modules:
        if not asyncio._get_running_loop():
            release(_must_return)
        in_async_thread(partial(release, _is_left_by_async_jobs))


def _is_left_by_async_jobs(connection: Any) -> bool:
    return connection.close_if_health_check_failed.is_idle and not _is_pooled(connection) and _must_return(connection)


def in_async_thread(function: Callable[[], None]) -> None:
    """Schedules a call in the one thread in which Django runs the queries of async code."""
    with suppress(KeyError, AttributeError, RuntimeError):  # unused, or the program is exiting
        if (executor := sys.modules["asgiref.sync"].SyncToAsync.single_thread_executor)._threads:
            executor.submit(function)
