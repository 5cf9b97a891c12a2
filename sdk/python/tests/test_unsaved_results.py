"""A job whose untyped result cannot be stored is done, and only a reader of that result gets an error."""

from uuid import UUID

import pytest
from conftest import PATIENCE

from fastqueue import App, Client, InvalidError, JobFailedError, testing

RESULTS = {"large": "x" * 300_000, "object": object()}


@pytest.mark.parametrize(("name", "why"), [("large", "300002 bytes"), ("object", "JSON has no object")])
def test_only_a_reader_fails(fastqueue_client, name, why):
    app = App("a")
    report = app.job(lambda job: RESULTS[job.data], name="report")
    ignores = app.job(lambda job: len(job.call_many("all", report, [name])), name="ignores")
    reads = app.job(lambda job: len(job.call("one", report, name)), name="reads", max_attempts=1)
    with testing.working(app):
        with pytest.raises(InvalidError, match=f"result was not saved.*{why}"):
            (job := report.send(name)).result(PATIENCE)
        assert job.status().state == "done" and ignores.send().result(PATIENCE) == 1
        with pytest.raises(JobFailedError, match=why):
            reads.send().result(PATIENCE)


def test_typed_result_text_and_a_generator_make_the_job_dead():
    @App("a").job
    def report(job) -> str:
        return RESULTS["large"]

    assert "result too large" in str(testing.run(report, None).error)
    assert "result too large" in str(testing.run(lambda job: RESULTS["large"], "", queue=Client().queue("jobs", text=True)).error)
    assert "invalid_result" in str(testing.run(lambda job: (one for one in "ab"), None).error)


def test_result_that_would_arrive_changed_leaves_the_job_done(fastqueue_client):
    @App("a").job
    def charge(job) -> str | UUID:
        return UUID(int=7)

    with testing.working(charge), pytest.raises(InvalidError, match=r"result was not saved.*would arrive as str"):
        (job := charge.send()).result(PATIENCE)
    assert job.status().state == "done"
