import pytest

from fastqueue import ConflictError


def test_stop_that_comes_too_late_changes_nothing(connect, queue):
    def order(job):
        job.step("charge", str, on_rollback=("refunds", 1))
        if job.data == "shipped":
            job.step("ship", str, commit=True)
        job.wait("delivery", 999)

    connect().queue("refunds").create()
    early, late = connect().queue(queue.name).send_many(["packed", "shipped"])
    queue.work(order, until_empty=True)
    with pytest.raises(ConflictError) as caught:
        late.stop("mistake", before_commit=True)
    assert caught.value.code == "stop_too_late" and late.status().stop is None
    assert early.stop("mistake", before_commit=True) and early.status().rolled_back
