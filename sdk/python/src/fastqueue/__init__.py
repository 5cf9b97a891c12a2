"""Send jobs to FastQueue, and run them.

resize = Client().queue("resize")
job = resize.send({"image": "a.png"}, keep=3600)
resize.work(lambda job: {"thumbnail": job.data["image"] + ".small"})  # in another process
job.result(timeout=30)
"""

from ._async_client import AsyncClient, AsyncJobHandle, AsyncJobSet, AsyncQueue
from ._client import Client, JobHandle, JobSet, Queue
from ._errors import (
    AuthError,
    BatchError,
    ConflictError,
    FastQueueError,
    InvalidError,
    JobFailedError,
    NotFoundError,
    QueueFullError,
    UnavailableError,
    UpgradeError,
    WaitTimeoutError,
)
from ._job import Failure, GiveUp, Job, JobCancelled, RetryAfter
from ._message import Message, SendOptions
from ._queue_settings import QueueSettings
from ._settings import ClientOptions
from ._status import FoundJob, JobStatus, SetCounts, SetStatus
from ._version import __version__
from ._work_options import WorkerOptions, WorkOptions
from ._worker import Worker

__all__ = [
    "AsyncClient",
    "AsyncJobHandle",
    "AsyncJobSet",
    "AsyncQueue",
    "AuthError",
    "BatchError",
    "Client",
    "ClientOptions",
    "ConflictError",
    "Failure",
    "FastQueueError",
    "FoundJob",
    "GiveUp",
    "InvalidError",
    "Job",
    "JobCancelled",
    "JobFailedError",
    "JobHandle",
    "JobSet",
    "JobStatus",
    "Message",
    "NotFoundError",
    "Queue",
    "QueueFullError",
    "QueueSettings",
    "RetryAfter",
    "SendOptions",
    "SetCounts",
    "SetStatus",
    "UnavailableError",
    "UpgradeError",
    "WaitTimeoutError",
    "WorkOptions",
    "Worker",
    "WorkerOptions",
    "__version__",
]
