"""A broker and a result backend for Celery. The import registers the URL schemes fastqueue:// and, with TLS, fastqueues://.

import fastqueue.celery
app = Celery("shop", broker="fastqueue://127.0.0.1:9080", backend="fastqueue://127.0.0.1:9080")
"""

from celery import signals
from celery.app.backends import BACKEND_ALIASES
from kombu.transport import TRANSPORT_ALIASES

from ._backend import Backend
from ._cluster import SCHEMES, become_worker
from ._consumer import watch_failures
from ._transport import Transport

__all__ = ["Backend", "Transport"]

TRANSPORT_ALIASES.update(dict.fromkeys(SCHEMES, "fastqueue.celery:Transport"))
BACKEND_ALIASES.update(dict.fromkeys(SCHEMES, "fastqueue.celery:Backend"))
signals.worker_init.connect(become_worker)
signals.beat_init.connect(become_worker)
signals.task_received.connect(watch_failures)
