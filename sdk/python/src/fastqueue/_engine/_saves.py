"""Saves the steps of the jobs that a worker holds for one queue."""

import json
import math
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Any

from .. import _clock as time
from .._endings import DRAINED
from .._errors import FastQueueError
from .._job import Job
from .._net._calls import log
from .._outcome import Outcome
from .._sends import queues_of, targets_of
from .._steps._step_host import SAVED_BUT_STOPPED, Refusal, Saved
from ._follow_ups import GONE, WaitingDelete, is_final, lacks_target, needs_room, obstacle, undeployed
from ._gate import gate
from ._run_clock import RunClock
from ._share import Share
from ._signals import ONE_STOP, is_near_signal

WriteFor = Callable[[Job[Any], str, str, Callable[[FastQueueError | None], None]], None]  # gets an action and its fields

_DISK_PAUSE = 1  # seconds between the saves of a step while the disks are full


class Saves:
    """A StepHost. The lock of the gate guards it, and no caller of done holds that."""

    def __init__(
        self,
        send: WriteFor,
        visibility: int,
        share: Share | None,
        lose: Callable[[Job[Any], FastQueueError], bool],
        is_stopped: Callable[[], bool],
        pause: Callable[[Job[Any], str, int], None],
    ) -> None:
        self.pause = pause
        self.max_attempts = 0  # as in the latest delivery
        self.until_empty = False
        self.is_of_app = False
        self._send = send
        self._visibility = visibility
        self._renewal = f',"VisibilityTimeout":{visibility}'
        self._share = share
        self._lose = lose
        self._is_stopped = is_stopped
        self._open: set[Saved] = set()
        self._failed: deque[tuple[float, Job[Any], str, Saved]] = deque()  # they wait for a signal that would explain them
        self._postponed: deque[tuple[float, Job[Any], str, Saved]] = deque()  # they wait for disk space
        self._waiting: dict[tuple[Job[Any], str], tuple[WaitingDelete, Saved]] = {}  # for the queues of their sends
        self._resuming: list[tuple[Job[Any], str, Saved, Refusal | None]] = []  # they wait for the slots that they have lent
        self._is_closed = False

    def is_stopping(self, job: Job[Any]) -> bool:
        return self._is_stopped()

    def watch_step(self, job: Job[Any], name: str, timeout: float | None) -> None:
        with gate.lock:
            now = time.monotonic()
            job._run_clock = job._run_clock or RunClock(now)
            job._run_clock.set_deadline(name, now, timeout)

    def save(self, job: Job[Any], step: str, is_unexpected: bool, done: Saved) -> None:
        with gate.lock:
            if not self._is_closed:
                self._open.add(done)
                if is_unexpected:
                    self._failed.append((time.monotonic(), job, step, done))
                else:
                    self._write(job, step, done)
                return
        done(Refusal("lost"))

    def check(self, now: float) -> None:
        for (job, name), (waiting, _) in list(self._waiting.items()):
            if job._cause and waiting.is_paused:
                log.warning("Step %s of job %s in %s is not saved, because %s", name, job.id, job.queue, waiting.cause)
                self._end_waiting(job, name, Refusal("stopped" if job._cause == DRAINED else "failed", waiting.cause[:300]))
            else:
                waiting.check(now)
        resuming, self._resuming = self._resuming, []
        for save in resuming:
            self._resume(*save)
        while self._postponed and self._postponed[0][0] <= now:
            _, job, step, done = self._postponed.popleft()
            self._write(job, step, done, is_repeat=True)
        while self._failed and self._failed[0][0] + ONE_STOP <= now:
            failed, job, step, done = self._failed.popleft()
            if is_near_signal(failed):
                self._report(done, Refusal("stopped"))
            else:
                self._write(job, step, done)

    def close(self) -> None:
        """The stream has ended, so a job that has outlived its worker would wait forever."""
        with gate.lock:
            self._is_closed = True
        for done in list(self._open):
            self._report(done, Refusal("lost"))

    def _write(self, job: Job[Any], step: str, done: Saved, is_repeat: bool = False) -> None:
        """The other renewals keep their times, which are then earlier than necessary."""
        self._send(job, "RenewLease", f"{self._renewal},{step}", partial(self._written, job, step, done, is_repeat))

    def _written(self, job: Job[Any], step: str, done: Saved, is_repeat: bool, error: FastQueueError | None) -> None:
        if error is None:
            self._report(done, self._refusal(job, None))
            return
        fields = json.loads("{" + step + "}")
        record = fields.get("Step") or fields["Try"]
        if queues := queues_of(fields) or targets_of(record):
            progress = json.dumps(job._progress or "")  # replaces the text about missing room
            save = Outcome("RenewLease", f'{self._renewal},{step},"Progress":{progress}', queues)
            if needs_room(error) or lacks_target(save, error):
                self._wait_for_room(job, record["Name"], save, done)
            else:
                self._report(done, self._refusal(job, error, save))
        elif error.code == "disk_low" and not job._cause:  # the job still runs, so its lease is renewed
            if not is_repeat:
                log.warning("Job %s in %s waits for room for its step: %s", job.id, job.queue, error)
            self._postponed.append((time.monotonic() + _DISK_PAUSE, job, step, done))
        else:
            self._report(done, self._refusal(job, error))

    def _wait_for_room(self, job: Job[Any], name: str, save: Outcome, done: Saved) -> None:
        """The time limit does not count meanwhile, because it would make the step run again."""

        def written(error: FastQueueError | None) -> None:
            self._end_waiting(job, name, self._refusal(job, error, save))

        waiting = WaitingDelete(job, save, self._visibility, partial(self._send, job), written)
        self._waiting[job, name] = waiting, done
        self.watch_step(job, name, math.inf)
        if self._share and job._flow:  # else it runs in a child process, which can take no second job
            with gate.lock:
                self._share.lend(job)
        waiting.repeat()

    def _end_waiting(self, job: Job[Any], name: str, refusal: Refusal | None) -> None:
        _, done = self._waiting.pop((job, name))
        self._resume(job, name, done, refusal)

    def _resume(self, job: Job[Any], name: str, done: Saved, refusal: Refusal | None) -> None:
        if self._share and not any(other is job for other, _ in self._waiting):
            with gate.lock:
                if not self._share.reclaim(job, at_once=job._cause is not None):
                    self._resuming.append((job, name, done, refusal))
                    return
        self.watch_step(job, name, None)
        self._report(done, refusal)

    def _refusal(self, job: Job[Any], error: FastQueueError | None, with_sends: Outcome | None = None) -> Refusal | None:
        if error is None:
            return SAVED_BUT_STOPPED if job._is_stopped else None
        if error.code == "job_stopped":
            return Refusal("job_stopped")
        if with_sends and is_final(error) and error.outcome == "not_applied" and error.code not in (*GONE, "invalid_step"):
            if self.is_of_app and (missing := undeployed(with_sends, error)):
                return Refusal("failed", missing)
            queue, why = obstacle(with_sends, error)
            return Refusal("rejected", f"{error.code}: {queue}: {why}"[:300])
        if self._lose(job, error):
            return Refusal("lost")
        return Refusal("invalid" if error.code in ("invalid", "invalid_step") else "failed", str(error)[:300])

    def _report(self, done: Saved, refusal: Refusal | None) -> None:
        """Only the thread of the stream calls it."""
        if done in self._open:
            self._open.remove(done)
            done(refusal)
