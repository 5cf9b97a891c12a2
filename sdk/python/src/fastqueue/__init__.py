"""Send jobs to FastQueue, and run them.

resize = Client().queue("resize")
job = resize.send({"image": "a.png"}, keep=3600)
resize.work(lambda job: {"thumbnail": job.data["image"] + ".small"})  # in another process
job.result(timeout=30)
"""

from ._app._app import App
from ._app._declared import JobType, Topic
from ._app._limiter import Limiter
from ._app._types import Dead
from ._async_client import AsyncClient, AsyncJobHandle, AsyncJobSet, AsyncQueue
from ._client import Client, JobHandle, JobSet, Queue
from ._databases._transactions import immediately
from ._endings import ChildFailed, GiveUp, JobCancelled, RetryAfter, RunEnded, SignalTimeout, StepFailed, Stopped
from ._errors import (
    AuthError,
    BatchError,
    ConflictError,
    ErasureError,
    FastQueueError,
    InTransactionError,
    InvalidError,
    JobFailedError,
    NotFoundError,
    QueueFullError,
    UnavailableError,
    UpgradeError,
    WaitTimeoutError,
)
from ._filter import JobFilter
from ._job import Failure, Job
from ._log_context import add_job_fields, add_job_to_logs
from ._message import Message, SendOptions
from ._outbox_handle import AsyncOutboxHandle, OutboxHandle
from ._output import OutputChunk
from ._queue_settings import QueueSettings, QueueUpdate
from ._settings import ClientOptions
from ._status import (
    Compensates,
    CustomerSchedule,
    Erasure,
    FoundJob,
    JobCounts,
    JobStatus,
    Parent,
    SetCounts,
    SetStatus,
    StepEntry,
    StopRequest,
    Waiting,
)
from ._step import StepOptions
from ._version import __version__
from ._work_options import WorkerOptions, WorkOptions
from ._worker import Worker

__all__ = [
    "App",
    "AsyncClient",
    "AsyncJobHandle",
    "AsyncJobSet",
    "AsyncOutboxHandle",
    "AsyncQueue",
    "AuthError",
    "BatchError",
    "ChildFailed",
    "Client",
    "ClientOptions",
    "Compensates",
    "ConflictError",
    "CustomerSchedule",
    "Dead",
    "Erasure",
    "ErasureError",
    "Failure",
    "FastQueueError",
    "FoundJob",
    "GiveUp",
    "InTransactionError",
    "InvalidError",
    "Job",
    "JobCancelled",
    "JobCounts",
    "JobFailedError",
    "JobFilter",
    "JobHandle",
    "JobSet",
    "JobStatus",
    "JobType",
    "Limiter",
    "Message",
    "NotFoundError",
    "OutboxHandle",
    "OutputChunk",
    "Parent",
    "Queue",
    "QueueFullError",
    "QueueSettings",
    "QueueUpdate",
    "RetryAfter",
    "RunEnded",
    "SendOptions",
    "SetCounts",
    "SetStatus",
    "SignalTimeout",
    "StepEntry",
    "StepFailed",
    "StepOptions",
    "StopRequest",
    "Stopped",
    "Topic",
    "UnavailableError",
    "UpgradeError",
    "WaitTimeoutError",
    "Waiting",
    "WorkOptions",
    "Worker",
    "WorkerOptions",
    "__version__",
    "add_job_fields",
    "add_job_to_logs",
    "immediately",
]
