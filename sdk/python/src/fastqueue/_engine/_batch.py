"""Calls a batch handler, and turns what it returns into an outcome for each job."""

import asyncio
from collections.abc import Awaitable, Mapping, Set
from concurrent.futures import Future
from inspect import isawaitable
from typing import Any

from .._awaiting import UNFINISHED, check_sends, finished
from .._endings import DRAINED, INTERRUPTED, LEASE_LOST, TIME_LIMIT, fatal
from .._forks import EndsForks
from .._job import NO_STEPS, Job
from .._outcome import DELETE, Failed, Outcome, after_error, after_return
from .._reason import decision_of, describe
from ._handler import Handling, Wait


class Batch(Job[list[Job[Any]]]):
    """Stands for its jobs in logs, traces and interrupts. It must end only when all of them must."""

    def __init__(self, jobs: list[Job[Any]]) -> None:
        id = f"{jobs[0].id}+{len(jobs) - 1}".removesuffix("+0")
        system = {"ApproximateReceiveCount": jobs[0].attempt}
        super().__init__(jobs[0].queue, {"MessageId": id, "SystemAttributes": system})
        self.data = list(jobs)  # loses those with an unreadable payload
        self.results: dict[Job[Any], object] = dict.fromkeys(jobs)  # values and errors
        for job in jobs:
            job._batch, job._interrupt = self, self._end_with_last_job

    def _end_with_last_job(self) -> None:
        if all(job._cause for job in self.data):
            causes = {job._cause for job in self.data}
            self._tell(next((one for one in (TIME_LIMIT, DRAINED, INTERRUPTED) if one in causes), LEASE_LOST))

    def _request_pauses(self, error: BaseException) -> None:
        for job in self.data:
            job._request_pauses(error)

    def pauses_several_groups(self) -> bool:
        pauses_groups = any(vars(one)["_pause_scope"] == "group" for one in self.data[0]._paused_by)
        return pauses_groups and len({job.group for job in self.data}) > 1


class BatchHandling(Handling):
    def __init__(self, single: Handling, size: int, wait_seconds: float, by_group: bool) -> None:
        super().__init__(single._handler, (), single._payloads, single.results)
        self._single, self.lifespan = single, single.lifespan
        self.size, self.wait_seconds, self.by_group = size, wait_seconds, by_group

    def outcomes(self, batch: Batch, wait: Wait) -> list[Outcome | None]:
        for job in batch.results:
            try:
                self._single.decode(job)
            except BaseException as error:
                batch.results[job] = error
                batch.data.remove(job)
        shared = self.run(batch, wait) if batch.data else DELETE
        failed = set(() if shared is DELETE else batch.data)
        for job in batch.results:
            job._batch = job._interrupt = None
        return [shared if job in failed else self._outcome(batch, job) for job in batch.results]

    def _outcome(self, batch: Batch, job: Job[Any]) -> Outcome | None:
        if not isinstance(value := batch.results[job], BaseException):
            try:
                return after_return(job, value, self.results)
            except BaseException as error:
                value = batch.results[job] = error
        return after_error(job, value)

    def call(self, batch: Job[Any], wait: Wait) -> None:
        if not isinstance(batch, Batch):  # the replay of a waiting job
            raise fatal(NO_STEPS)
        try:
            with EndsForks():
                value = self._handler(given := list(batch.data))  # type: ignore[arg-type]
            value = wait(batch, _value_or_error(batch, value)) if isawaitable(value) else value
            if isinstance(value, BaseException):
                raise value
            check_sends()
            if given != batch.data:
                raise Failed("invalid_result: the handler has changed its list of jobs. Sort or filter a copy")
            if value is not None:
                batch.results.update(zip(given, _checked(value, len(given)), strict=True))
        except BaseException as error:
            batch.results |= dict.fromkeys(batch.data, error)
            batch._request_pauses(error)
            self.by_group |= batch.pauses_several_groups()  # The same batch would form again, and starve its other groups.
            if len(batch.data) > 1 and (decision := decision_of(error)) and decision.delay is None:
                raise Failed(describe(decision.reason)) from None  # smaller batches find the job that it means
            raise


async def _value_or_error(batch: Batch, started: Awaitable[Any]) -> Any:
    """A SystemExit that left the task would end the event loop."""
    try:
        with EndsForks():
            return await finished(await started)
    except BaseException as error:
        if isinstance(error, asyncio.CancelledError) and (task := asyncio.current_task()) and task.cancelling():
            batch._cause = batch._cause or DRAINED  # the event loop is shutting down
        return error


def _checked(value: Any, count: int) -> list[object]:
    rule = f"invalid_result: the handler must return None or a list of {count} results, one for each job"
    if not hasattr(value, "__len__") or hasattr(value, "columns") or isinstance(value, str | bytes | Mapping | Set):
        raise Failed(f"{rule}, but has returned a {type(value).__name__}")
    results = list(value.tolist() if hasattr(value, "tolist") else value)  # the items of an array are not JSON
    if len(results) != count:
        raise Failed(f"{rule}, but has returned {len(results)}")
    if any(isinstance(one, (*UNFINISHED, Future)) for one in results):
        raise Failed(f"{rule}, but has returned a coroutine or future. Wait for it first")
    return results
