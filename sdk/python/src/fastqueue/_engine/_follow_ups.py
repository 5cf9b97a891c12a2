"""A write whose follow-up jobs or children the cluster has rejected. The handler or step must not run again."""

import json
import math
import random
import re
from collections.abc import Callable
from typing import Any

from .. import _clock as time
from .._errors import FastQueueError, missing_remote
from .._job import Job
from .._net._calls import log
from .._outcome import RESTART, Outcome, as_fields, failure

Send = Callable[[str, str, Callable[[FastQueueError | None], None]], None]  # gets an action and its fields

GONE = ("message_not_found", "receipt_superseded", "message_not_leased")

_FIRST_PAUSE, _LONGEST_PAUSE = 0.1, 5  # seconds
_LOG_PAUSE = 60  # between two lines about a job that waits
_LATE_TARGET_TIME = 15  # seconds; services that start together create their queues a moment apart
_POSITION = re.compile(r"^Nothing was changed, because (?:Restart\.)?Send\[(\d+)\] cannot be sent\. |^(?:Restart\.)?Send\[(\d+)\]\.")


def needs_room(error: FastQueueError) -> bool:
    return error.outcome == "not_applied" and (error.code == "queue_full" or error.status == 507)


def lacks_target(delete: Outcome, error: FastQueueError) -> bool:
    """Reports whether follow-up jobs lack a queue, set or permission, which may still come."""
    is_missing = error.code in ("queue_not_found", "set_not_found", "forbidden")
    return is_missing and error.outcome == "not_applied" and bool(delete.follow_ups) and not delete.begins_wait


def obstacle(delete: Outcome, error: FastQueueError) -> tuple[str, str]:
    """Returns the queue and the text of an error. Nodes give the position of a follow-up job instead of its queue."""
    queues = delete.follow_ups.split()
    if (found := _POSITION.match(error.detail)) and (i := int(found[1] or found[2])) < len(queues):
        return queues[i], error.detail[found.end() :]
    return " or ".join(dict.fromkeys(queues)) or "the cluster", error.detail


def rejection(delete: Outcome, error: FastQueueError) -> str:
    queue, why = obstacle(delete, error)
    return f"{error.code}: a follow-up job was rejected by {queue}: {why}"


def undeployed(write: Outcome, error: FastQueueError) -> str | None:
    """Returns the reason for a missing queue. A job of an App is then retried, because another program may deploy later."""
    if error.code != "queue_not_found" or not write.follow_ups:
        return None
    return f"{error.code}: {missing_remote(obstacle(write, error)[0]).detail}"


def is_final(error: FastQueueError) -> bool:
    return error.status in (400, 403, 404, 409, 413)


def after_rejection(delete: Outcome, error: FastQueueError, is_of_app: bool = False) -> Outcome:
    """The job is dead if a node has rejected what it sends, because another run would end in the same way."""
    if is_of_app and (missing := undeployed(delete, error)):
        return failure(missing)
    reason = rejection(delete, error)
    is_about_sends = delete.follow_ups and not delete.begins_wait and error.code != "invalid_step"
    if delete.wait and not is_about_sends:
        to = f" Its children go to {delete.follow_ups.split()[0]}." if delete.follow_ups and delete.begins_wait else ""
        reason = f"{'invalid_step' if is_final(error) else error.code}: {delete.wait} was rejected: {error.detail}{to}"
    return failure(reason, Dead=is_final(error))


def restart_with_progress(
    job: Job[Any],
    restart: Outcome,
    visibility: int,
    send: Send,
    done: Callable[[FastQueueError | None], None],
) -> None:
    """A restart keeps the stored progress, so this first stores the latest one of the handler."""
    fields = f',"VisibilityTimeout":{visibility},"Progress":{json.dumps(job._progress or "")}'
    send("RenewLease", fields, lambda _: send(restart.action, restart.fields, done))


class WaitingDelete:
    """Repeats a delete, call, restart or save until the jobs that it sends have room, and renews the lease.

    It belongs to the stream's thread.
    """

    def __init__(self, job: Job[Any], delete: Outcome, visibility: int, send: Send, done: Callable[[FastQueueError | None], None]) -> None:
        self.is_paused = False
        self.queue = ""  # the full one
        self.cause = ""
        self._job = job
        self._delete = delete
        self._visibility = visibility
        self._send = send
        self._done = done
        self._overflow = ',"Overflow":true' if delete.follow_ups and delete.action == "DeleteMessage" else ""
        self._pause = _FIRST_PAUSE
        self._repeat_at = self._renew_at = math.inf
        self._log_at = -math.inf
        self._progress = ""
        self._target_deadline = time.monotonic() + _LATE_TARGET_TIME

    def repeat(self) -> None:
        self.is_paused = False
        if self._delete.wait == RESTART and self._progress:
            self._renew_at = math.inf
            restart_with_progress(self._job, self._delete, self._visibility, self._send, self._deleted)
            return
        self._send(self._delete.action, self._delete.fields + self._overflow, self._deleted)

    def check(self, now: float) -> None:
        if now >= self._renew_at:
            self._renew_at = now + self._visibility / 3
            fields = f',"VisibilityTimeout":{self._visibility},"Progress":{json.dumps(self._progress)}'
            self._send("RenewLease", fields, lambda _: None)  # the next delete shows whether the job is gone
        if self.is_paused and now >= self._repeat_at:
            self.repeat()

    def _deleted(self, error: FastQueueError | None) -> None:
        if error and needs_room(error):
            self._wait(error)
        elif error and lacks_target(self._delete, error) and time.monotonic() < self._target_deadline:
            self._wait(error)
            self._repeat_at = min(self._repeat_at, self._target_deadline)
        else:
            self._done(error)

    def _wait(self, error: FastQueueError) -> None:
        now = time.monotonic()
        if self._delete.begins_wait and not self._progress:
            self._delete = _with_progress(self._delete)
        if self._delete.wait == RESTART:
            self._renew_at = now
        queue, why = obstacle(self._delete, error)
        self.cause = f"there is no room in {queue}" if needs_room(error) else f"{queue} does not accept its follow-up jobs"
        if queue != self.queue or now >= self._log_at:
            done = "run a step" if self._delete.action == "RenewLease" else "finished"
            done = f"reached {self._delete.wait}" if self._delete.wait else done
            sent = "children" if self._delete.begins_wait else "follow-up jobs"
            if '"Try":{' in self._delete.fields:
                done, sent = "reached a step", "compensation"
            sent = sent if self._delete.follow_ups else "result"
            text = f"{done}, and waits for room for its {sent} in {queue}: {why}"
            if not needs_room(error):
                text = f"{done}, and waits up to {_LATE_TARGET_TIME} seconds to send its {sent} to {queue}: {why}"
            self._progress = text.encode()[:1000].decode(errors="ignore")
            self.queue, self._renew_at, self._log_at = queue, now, now + _LOG_PAUSE
            log.warning("Job %s in %s has %s", self._job.id, self._job.queue, text)
        self.is_paused, self._repeat_at = True, now + self._pause * random.uniform(0.8, 1.2)
        self._pause = min(2 * self._pause, _LONGEST_PAUSE)


def _with_progress(wait: Outcome) -> Outcome:
    """Progress stays during a wait, so the wait must replace the text about missing room."""
    fields = json.loads("{" + wait.fields[1:] + "}")
    fields["Wait"].setdefault("Progress", "")
    return wait._replace(fields=as_fields(fields))
