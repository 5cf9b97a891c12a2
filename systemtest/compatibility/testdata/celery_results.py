"""Stores Celery's results, or reads them: celery_results.py store|read PREFIX"""

import sys

import fastqueue.celery  # noqa: F401
from celery import Celery  # type: ignore[import-untyped]

step, prefix = sys.argv[1:]
app = Celery(broker=f"fastqueue:///{prefix}", backend=f"fastqueue:///{prefix}")
app.conf.result_backend_transport_options = {"retry_timeout": 30}
long_id = "ü" * 200  # its key is a hash

if step == "store":
    app.backend.mark_as_done("done", {"total": 42})
    app.backend.mark_as_done(long_id, "long")
    app.backend.mark_as_failure("failed", ValueError("no address"))
    app.backend.store_result("running", {"step": 1}, "PROGRESS")
    app.GroupResult("group", [app.AsyncResult("done"), app.AsyncResult(long_id)]).save()
else:
    assert app.GroupResult.restore("group").get(timeout=30) == [{"total": 42}, "long"]
    assert repr(app.AsyncResult("failed").result) == "ValueError('no address')"
    assert app.AsyncResult("running").info == {"step": 1}
    app.backend.store_result("running", {"step": 2}, "PROGRESS")
    assert app.AsyncResult("running").info == {"step": 2}
