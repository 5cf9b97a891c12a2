import re
import threading
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from fastqueue import App, FastQueueError, testing

DAY = timedelta(days=1)


def test_example_of_the_guide(fastqueue_node, fastqueue_client):
    guide = (Path(__file__).parents[3] / "docs/testing.md").read_text()
    names = {"__name__": __name__}
    exec(re.search(r"(?s)```python\n(.*?)```", guide)[1], names)
    names["test_trial_expires"](fastqueue_node, fastqueue_client)

    fastqueue_node.reset()
    assert fastqueue_node.advance(0) < datetime.now(UTC) + DAY
    fastqueue_client.queue("same-address-and-key").create()


def test_dates_and_schedules_follow_the_node(fastqueue_node, fastqueue_client):
    app, events, start = App("dates"), [], datetime.now(UTC)

    @app.job(cron=f"0 {(start.hour + 12) % 24} * * *")
    def report(job):
        events.append("report")

    @app.job
    def launch(job):
        job.wait("first", DAY)
        job.wait("date", start + 2.1 * DAY)
        events.append("launch")

    with testing.working(app):
        launch.send()
        fastqueue_node.advance(DAY)
        assert events == []
        app.sync()
        assert fastqueue_node.advance(2 * DAY) >= start.replace(microsecond=0) + 3 * DAY
        assert events == ["report", "launch", "report"]


def test_errors(fastqueue_node, fastqueue_client):
    for bad in (-0.5, -DAY, "3d", None, True, float("nan"), 4000 * DAY):
        with pytest.raises(FastQueueError, match="must be a"):
            fastqueue_node.advance(bad)
    queue, began, release = fastqueue_client.queue("stuck").create(), threading.Event(), threading.Event()
    queue.send(1)
    with testing.working(queue, lambda job: began.set() or release.wait()):
        began.wait()
        with pytest.raises(FastQueueError, match="a job of stuck still runs"):
            fastqueue_node.advance(DAY, timeout=1)
        release.set()
