"""The items and limits of calls, retries of dead workflows, and the warnings of the node."""

import pytest
from conftest import PATIENCE, eventually

from fastqueue import ChildFailed, ConflictError, GiveUp, InvalidError, RetryAfter, Worker, testing
from fastqueue.testing import working


@pytest.fixture
def children(fastqueue_client):
    return fastqueue_client.queue("children").create()


def work_off(queue, parent, children, child):
    Worker(until_empty=True).add(queue, parent).add(children, child, concurrency=8).run()


def give_up(*_):
    raise GiveUp("down")


@pytest.mark.parametrize(
    ("later", "results"),
    [
        (["b", "a", "a"], ["failed 0", 1, 3]),
        ([object()] * 3, [1, "failed 1", 3]),
        (None, [1, "failed 1", 3]),
        ([], [1, "failed 1", 3]),
    ],
)
def test_items_change_between_runs(later, results):
    def handle(job):
        ends = job.call_many("all", "children", later if job.has("all") else list("aba"), return_errors=True)
        return [f"failed {one.index}" if isinstance(one, ChildFailed) else one for one in ends]

    assert testing.run(handle, 1, children={"all": [1, OSError(), 3]}).result == results


def test_reordered_items_keep_their_results_through_a_retry(queue, children):
    users = ["ада", "bob", "eve"]

    def handle(job):
        users.append(users.pop(0))
        return dict(zip(users, job.call_many("all", children, users), strict=True))

    job = queue.send(1)
    work_off(queue, handle, children, lambda job: give_up() if job.data == "bob" else job.data)
    assert job.status().state == "dead"
    job.retry()
    with pytest.raises(ConflictError, match="this job is ready"):
        job.retry()
    work_off(queue, handle, children, lambda job: job.data)
    assert job.result(PATIENCE) == {user: user for user in users}


@pytest.mark.parametrize(("first", "later", "is_dead"), [("ab", "xa", True), ("a", "xa", True), ("a", "ax", False), ("a", "aa", False)])
def test_shifted_item_makes_a_workflow_dead(queue, children, first, later, is_dead):
    job = queue.send(1)
    work_off(queue, lambda job: job.call_many("all", children, list(later if job.has("all") else first)), children, lambda job: None)
    status = job.status()
    assert status.state == ("dead" if is_dead else "done")
    if is_dead:
        assert status.reason.startswith("invalid_step: ") and "save the list in a step" in status.reason


def test_errors_about_limits_have_a_remedy_that_works(queue, children):
    def calls(job):
        for number, count in enumerate(job.data):
            job.call_many(str(number), children, range(count))

    assert "Split it" in str(testing.run(calls, [501]).error)
    for counts in [1200], [400] * 3:
        reason = str(testing.run(calls, counts, children=dict.fromkeys("01", [1] * 400)).error)
        assert "1203 entries" in reason and "several items into one child" in reason and "Split it" not in reason
    job = queue.send([5])
    work_off(queue, calls, children, lambda job: "x" * 250_000)
    assert "result_too_large. The step records of this job have 1000030 bytes" in job.status().reason


def test_call_without_room_frees_its_worker(queue, children, warnings):
    def handle(job):
        job.progress("embedding")
        return job.call_many("all", children, range(job.data))

    children.update(max_length=1).send(0)
    large, small = queue.send_many([2, 0])
    with working(queue, handle):
        assert small.result(PATIENCE) == []
        eventually(lambda: warnings("children_postponed"))
        children.update(max_length=10)
        eventually(lambda: large.status().waiting)
    assert large.status().progress == "embedding"


def test_worker_that_runs_until_empty_waits_for_room(queue, children):
    children.update(max_length=1).send(0)
    job = queue.send(1)
    with working(queue, lambda job: job.call_many("all", children, [1, 2]), until_empty=True):
        eventually(lambda: "waits for room" in (job.status().progress or ""))
        children.update(max_length=10)
        eventually(lambda: job.status().waiting)
    assert job.status().progress is None


def test_unread_signals_are_logged_for_each_job(queue, warnings):
    jobs = queue.send_many([1, 2])
    for job in jobs:
        job.signal("approval")
        job.signal("lamp")
    queue.work(lambda job: job.wait_for("approval", None), until_empty=True)
    for job, warning in zip(jobs, warnings("unread_signals"), strict=True):
        assert job.id in warning and "lamp" in warning and "approval" not in warning


def test_record_from_another_queue_gets_a_warning(queue, fastqueue_client, warnings):
    def notify(job):
        job.step("notify", str)
        job.wait("pause", 0)

    failed = fastqueue_client.queue("failed").create(fresh_attempts=True)
    job = queue.update(dead_letter_queue="failed").send(1)
    queue.work(lambda job: give_up(notify(job)), until_empty=True)
    assert [one.saved_in for one in failed.job(job.id).status().steps] == ["jobs", "jobs"]
    failed.work(lambda job: (job.step("refund", str), notify(job), job.wait("own", 0)), until_empty=True)
    assert [one.split('"')[1] for one in warnings("a record from the queue jobs")] == ["notify", "pause"]


def test_redo_repeats_a_step_that_a_retry_leaves(connect, queue, warnings):
    def handle(job):
        try:
            return job.step("upload", upload)
        finally:
            job.step("tidy", str)

    job, upload = connect().queue("jobs").send(1), give_up
    with pytest.raises(ConflictError):
        job.retry(redo="upload")
    queue.work(handle, until_empty=True)
    upload = int
    job.retry()
    assert "upload" in warnings("failure_stays")[0]
    queue.work(handle, until_empty=True)
    for wrong in "unknown", 17, [None]:
        with pytest.raises(InvalidError):
            job.retry(redo=wrong)
    job.retry(redo=["upload"])
    queue.work(handle, until_empty=True)
    assert job.result(PATIENCE) == 0


def test_cancel_ends_the_children(queue, children, warnings):
    jobs = queue.send_many([1, 2])
    queue.work(lambda job: job.call("one", children, 1), until_empty=True)
    assert all(job.cancel() for job in jobs)
    eventually(lambda: children.details()["ready"] == 0)
    assert not warnings()


def test_filters_find_the_error_of_a_step_in_a_child(as_admin, queue, children):
    job = queue.send(1)
    work_off(queue, lambda job: job.call("child", children, 1), children, lambda job: job.step("step", give_up))
    found = as_admin("POST", "/v1/queue/jobs", {"Action": "PeekMessage", "Filter": {"Error": "down"}})
    assert [one["MessageId"] for one in found["Messages"]] == [job.id]


def with_guarded_step(children, ran, discount):
    """Returns a handler before and after a deploy that adds a step, with the guard of the manual."""

    def old(job):
        job.call("ship", children, 1)
        job.step("mail", ran.append, "mail")

    def new(job):
        if job.has("discount") or not job.has("ship"):
            job.step("discount", discount)
        old(job)

    return old, new


def test_guarded_step_does_not_run_after_an_old_worker_has_passed_it(queue, children):
    ran = []

    def discount():
        ran.append("discount")
        raise RetryAfter(3600)

    old, new = with_guarded_step(children, ran, discount)
    job = queue.send(1)
    queue.work(new, until_empty=True)
    queue._api.run(queue._api.request("POST", "/v1/queue/jobs", {"Action": "ReturnMessage", "MessageId": job.id}))
    queue.work(old, until_empty=True)
    work_off(queue, new, children, str)
    assert (job.status().state, ran) == ("done", ["discount", "mail"])


def test_guard_keeps_no_failure_from_being_retried(queue, children):
    ran = []
    old, new = with_guarded_step(children, ran, lambda: ran.append("discount"))
    job = queue.send(1)
    queue.work(old, until_empty=True)
    work_off(queue, new, children, give_up)
    assert (job.status().state, ran) == ("dead", [])
    job.retry()
    work_off(queue, new, children, str)
    assert (job.status().state, ran) == ("done", ["discount", "mail"])
