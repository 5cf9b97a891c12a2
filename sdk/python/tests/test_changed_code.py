"""Nothing new begins until a replay has reached the job's newest record."""

import asyncio
import json
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from types import SimpleNamespace

import pytest
from conftest import PATIENCE
from test_changed_waits import record
from test_step_tries import FakeWorker

from fastqueue import App, GiveUp, Job, RetryAfter, SignalTimeout, StepFailed, Stopped, testing
from fastqueue._engine._handler import Handling
from fastqueue._engine._runners import waiting_in
from fastqueue._steps import _change_guard
from fastqueue._values._codec import Codec

EARLY, LATE = "2026-01-01T00:00:00Z", "2026-01-01T00:00:01.5Z"
CHARGE, STOP = record("step", "charge"), record("stop", "cool off", Ends="sleep")
HELD = record("compensation", "charge")


def replay(handler, *records, middleware=(), **fields):
    delivery = {"Level": 7, "Steps": list(records), **fields}
    job = Job("jobs", {"MessageId": "1", "Body": "1", "SystemAttributes": {}, **delivery})
    job._host = worker = FakeWorker()
    outcome = Handling(handler, middleware, Codec("payload"), Codec("result")).run(job, waiting_in(None))
    return json.loads("{" + outcome.fields[1:] + "}"), worker.events


def is_held(fields, events):
    return not events and list(fields) == ["Error"] and fields["Error"].startswith("code_changed: ")


def throw(error):
    raise error


@pytest.fixture
def impatient(monkeypatch):
    monkeypatch.setattr(_change_guard, "_CATCH_UP_SECONDS", 0.05)


async def blocking_step(job):
    job.step("pay", str)


def catches_everything(job):
    with suppress(BaseException):
        job.call("pay", "bank", 1)
    with suppress(BaseException):
        job.step("charge", str)
    raise GiveUp("no")


NEW = {
    "step": lambda job: job.step("pay", str, attempts=1),
    "async step": lambda job: job.step_async("pay", str),
    "blocking step in a loop": blocking_step,
    "wait": lambda job: job.wait("pay", 1),
    "call": lambda job: job.call("pay", "bank", 1),
    "restart": lambda job: job.restart(2),
    "has": lambda job: job.has("charge") and job.step("pay", str),
    "caught": catches_everything,
}


@pytest.mark.parametrize("has_branches", [False, True])
@pytest.mark.parametrize("handler", NEW.values(), ids=NEW)
def test_nothing_new_begins(handler, has_branches, impatient, monkeypatch):
    monkeypatch.setattr(_change_guard, "_may_have_branches", lambda: has_branches)
    fields, events = replay(handler, HELD, CHARGE, record("sleep", "nap"), Confirm=True)
    assert is_held(fields, events) and 'the step "charge"' in fields["Error"] and "job.has" in fields["Error"]


def test_sequential_handler_does_not_wait():
    """Only an async step waits, because its handler can cancel it."""
    program = """
import test_changed_code as test
test._change_guard._CATCH_UP_SECONDS = 9999
assert all(test.is_held(*test.replay(handler, test.CHARGE)) for name, handler in test.NEW.items() if name != "async step")
"""
    subprocess.run([sys.executable, "-c", program], cwd=__file__.rpartition("/")[0], check=True, capture_output=True, timeout=PATIENCE)


@pytest.mark.parametrize(
    ("records", "fields"),
    [
        ([record("sleep", "nap"), record("signal", "early")], {}),
        ([record("step", "charge", Voided=LATE)], {}),
        ([record("step", "charge", SavedIn="other")], {}),
        ([CHARGE], {"SystemAttributes": {"DeadLetterQueueSource": "other"}}),
        ([CHARGE], {"Tries": [{"Name": "pay", "Count": 1}]}),
        ([record("step", "pay", Voided=EARLY), record("step", "charge", Time=LATE)], {}),
        ([record("compensation", "pay"), CHARGE], {}),
    ],
)
def test_what_holds_no_job(records, fields):
    writes = replay(lambda job: (job.step("pay", str), job.step("ship", str)), *records, **fields)[1]
    assert [one for one in writes if one.startswith("Step")] == ["Step pay", "Step ship"]


def test_only_a_stop_forbids_an_early_return(impatient):
    assert replay(str, CHARGE, record("timeout", "approval")) == ({}, [])
    assert is_held(*replay(str, CHARGE, STOP))
    assert is_held(*replay(lambda job: (job.step("charge", str), job.step("ship", str)), CHARGE, STOP))
    assert is_held(*replay(lambda job: job.step("ship", str), record("timeout", "approval")))


def test_redone_wait_may_lead_elsewhere(impatient):
    def review(job):
        job.wait_for("approval", 1)
        job.step("ship", str)

    timeout, reminder = record("timeout", "approval", Time=EARLY, Voided=LATE), record("step", "remind", Time=EARLY)
    assert "Wait" in replay(review, timeout, reminder)[0]
    assert replay(review, timeout, reminder, record("signal", "approval"))[1] == ["Step ship"]
    assert is_held(*replay(review, timeout | {"Voided": EARLY}, record("signal", "approval"), reminder | {"Time": LATE}))


@pytest.mark.parametrize(("repeated_after", "events"), [(3, ["Step ship"]), (2, [])])
def test_repeated_call_is_newer_than_the_records_before_its_repetition(repeated_after, events, impatient):
    records = record("call", "book", RepeatedAfter=repeated_after), record("child", "book", Index=0), record("step", "refund")
    assert replay(lambda job: (job.call("book", "q", 1), job.step("ship", str)), *records)[1] == events


def in_tasks(fast, slow):
    async def handle(job):
        async def first():
            if asyncio.iscoroutine(started := fast(job)):
                await started

        async def second():
            await asyncio.sleep(0.03)
            slow(job)

        await asyncio.gather(first(), second())

    return handle


def in_threads(fast, slow):
    def handle(job):
        with ThreadPoolExecutor() as pool:
            other = pool.submit(lambda: (time.sleep(0.03), slow(job)))
            fast(job)
            other.result()

    return handle


@pytest.mark.parametrize(
    ("branches", "new"),
    [(in_tasks, "async step"), (in_tasks, "call"), (in_tasks, "restart"), (in_threads, "step"), (in_threads, "wait")],
)
def test_slow_branch_catches_up(branches, new, monkeypatch):
    @contextmanager
    def middleware(job):
        yield
        returns.append(job)

    returns, handler = [], branches(NEW[new], lambda job: job.step("charge", str))
    assert replay(handler, CHARGE, middleware=(middleware,)) == replay(NEW[new]) and returns
    monkeypatch.setattr(_change_guard, "_CATCH_UP_SECONDS", 0.1)
    assert is_held(*replay(branches(NEW[new], str), CHARGE))


@pytest.mark.parametrize("kind", ["compensation", "commit"])
def test_step_that_has_begun_with_an_option_must_be_reached(kind):
    begun = record("step", "quote"), record(kind, "charge")
    assert is_held(*replay(lambda job: (job.step("quote", str), job.step("pay", str)), *begun))
    _, events = replay(lambda job: [job.step(name, str) for name in ("quote", "charge", "ship")], *begun)
    assert events == ["Step charge", "Step ship"]


@pytest.mark.parametrize("kind", ["compensation", "commit"])
def test_guards_see_a_step_that_has_begun_with_an_option(kind):
    def handle(job):
        if job.has("discount") or not job.has("charge"):
            job.step("discount", str)
        job.step("charge" if job.has("charge") else "pay", str)

    assert replay(handle, record(kind, "charge"))[1] == ["Step charge"]


@pytest.mark.parametrize("kind", ["step", "sleep"])
def test_paced_branch_gets_time_while_it_passes_records(kind, monkeypatch):
    def paced(job):
        for page in "abcd":
            now[0] += 1.5
            time.sleep(0.03)
            job.step(page, str) if kind == "step" else job.wait(page, 1)
        job.step("charge", str)

    now = [time.monotonic()]
    monkeypatch.setattr(_change_guard, "time", SimpleNamespace(monotonic=lambda: now[0], sleep=time.sleep))
    _, events = replay(in_threads(NEW["step"], paced), *(record(kind, page) for page in "abcd"), CHARGE)
    assert events == ["Try 1", "Step pay"]


def test_wait_of_the_slow_branch_does_not_put_off_a_new_step():
    fields, events = replay(in_tasks(NEW["async step"], lambda job: (job.step("charge", str), job.wait("nap", 1))), CHARGE)
    assert "Wait" in fields and events == ["Step pay"]


def test_branch_passes_its_old_failure_while_a_new_step_waits():
    def clean_up(job):
        with suppress(StepFailed):
            job.step("hotel", str)
        job.step("charge", str)

    assert replay(in_threads(NEW["step"], clean_up), record("step", "hotel", Error="full"), CHARGE)[1] == ["Try 1", "Step pay"]


def polling(job):
    for turn in range(9):
        if job.step(f"poll-{turn}", bool, turn == 2):
            return job.step("done", int, turn)
        job.wait("pause", 1)
    return None


def reminders(job):
    for subject in "request", "reminder", "last":
        job.step(subject, str)
        with suppress(SignalTimeout):
            return job.wait_any(["approve", "reject"], 1)[1]
    return job.step("done", int, 2)


def collects(job):
    job.step("open", str)
    with suppress(SignalTimeout):
        while True:
            job.wait_for("early", 1)
    return job.step("done", int, 2)


def pages(job):
    page = job.step("read", list, range(job.data, 2))
    if not page:
        return job.data
    job.call_many("store", "shop.store", page[:1])
    return job.restart(job.data + 1)


def cleans_up(job):
    job.step("reserve", str)
    try:
        job.step("issue", throw, GiveUp("no"))
    except StepFailed:
        job.step("release", str)
    try:
        job.wait("payment", 86_400)
    except Stopped:
        job.call("undo", "shop.store", 1, stoppable=False)
        job.wait("cool off", 1)
    return job.step("done", int, 2)


async def parallel(job):
    async def branch(name, delay):
        await asyncio.sleep(delay)
        for part in "ab":
            await job.step_async(name + part, asyncio.sleep, delay)

    await asyncio.gather(branch("slow", 0.02), branch("fast", 0), branch("other", 0.01), return_exceptions=True)
    job.wait("pause", 1)
    return await job.step_async("done", int, 2)


PATTERNS = [polling, reminders, collects, pages, cleans_up, parallel]


@pytest.mark.parametrize("pattern", PATTERNS)
def test_patterns_of_the_guides_without_a_node(pattern):
    given = {"signals": [("early", 1), ("early", 2)], "children": {"store": [1], "undo": [1]}, "stop_at": "payment"}
    run = testing.run(pattern, 0, **given)
    assert (run.result, run.error) == (2, None)


def test_patterns_of_the_guides_with_a_node(fastqueue_client, fastqueue_node):
    app = App("shop", max_attempts=1)
    app.job(repr, name="store")
    handles = {pattern: app.job(pattern).send(0) for pattern in PATTERNS}
    for _ in range(2):
        handles[collects].signal("early")
    with testing.working(app):
        fastqueue_node.advance(2)
        handles[cleans_up].stop()
        fastqueue_node.advance(10)
    assert [one.result(0) for one in handles.values()] == [2] * len(PATTERNS)


@pytest.mark.parametrize("is_async", [False, True])
def test_held_job_goes_on_after_a_revert(fastqueue_client, fastqueue_node, impatient, is_async):
    def deploy(name, seconds):
        def order(job):
            job.step(name, effects.append, name, on_rollback=(refund, 1))
            job.wait("cool off", 60)
            job.step("ship", effects.append, "ship", commit=True)

        async def order_async(job):
            order(job)

        app = App("shop")
        refund = app.job(lambda job: effects.append("refund"), name="refund")
        handle = app.job(order_async if is_async else order, name="order").send(1, key="17", if_exists="once")
        with testing.working(app):
            fastqueue_node.advance(seconds)
        return handle.status()

    effects = []
    deploy("charge", 1)
    assert deploy("pay", 61).reason.startswith('code_changed: step "pay"')
    assert deploy("charge", 60).state == "done" and effects == ["charge", "ship"]


OLD = {
    "renamed": 'job.step("charge", str); job.step("poll", snooze)',
    "same": 'job.step("charge", str); snooze()',
    "removed": 'job.step("charge", str); job.wait("nap", 999)',
    "guarded": 'job.step("charge", str); job.wait_for("approval", None)',
    "guarded_call": 'job.call("approval", "idle", 1)',
    "skips": 'job.has("approval") or job.wait_for("approval", None)',
}
GUARD = '(job.has("discount") or not job.has("approval")) and job.step("discount", print, "EFFECT"); '
CHANGED = OLD | {
    "renamed": 'job.step("pay", print, "EFFECT")',
    "same": 'job.step("charge", str); print("EFFECT")',
    "removed": 'job.wait("nap", 999)',
    "guarded": 'job.step("charge", str); ' + GUARD + 'job.wait_for("approval", None)',
    "guarded_call": GUARD + OLD["guarded_call"],
}


def test_check_applies_the_rule_to_open_jobs(fastqueue_client, tmp_path):
    def source(handlers):
        jobs = "".join(f"@app.job\ndef {name}(job): {body}\n" for name, body in handlers.items())
        return f"from fastqueue import App\napp = App('shop')\n{jobs}"

    fastqueue_client.queue("idle").create()
    exec(source(OLD), old := {"snooze": lambda: throw(RetryAfter(999))})
    for name in OLD:
        old[name].send(1)
    old["app"].work(until_empty=True)
    (tmp_path / "jobs.py").write_text(source(CHANGED))
    done = subprocess.run([sys.executable, "-m", "fastqueue", "check", "jobs:app"], cwd=tmp_path, capture_output=True, text=True)
    lines = dict(line.split(": ", 1) for line in done.stdout.splitlines() if line.startswith("shop."))
    assert (done.returncode, done.stderr) == (1, "") and "EFFECT" not in done.stdout
    assert not any("passes, but" in line for line in lines.values())
    assert set(lines) == {"shop.renamed", "shop.removed"} and 'code_changed: step "pay"' in lines["shop.renamed"]
    assert "Checked 2 other open jobs with steps: 1 failed." in done.stdout
