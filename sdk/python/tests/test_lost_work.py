"""The library does not lose work that it can see."""

import subprocess
import sys
from contextlib import contextmanager, suppress
from dataclasses import dataclass

import pytest
from conftest import PATIENCE
from test_changed_code import replay
from test_changed_waits import record

from fastqueue import App, GiveUp, InvalidError, Job, RetryAfter, testing


@pytest.mark.parametrize("value", [object(), {"body": object()}, float("nan"), "\ud800"], ids=["object", "nested", "nan", "surrogate"])
def test_step_with_an_unusable_value_is_done(value):
    def handle(job):
        job.step("credit", lambda: effects.append(1) or value)
        return job.step("mail", int)

    effects = []
    run = testing.run(handle, 1)
    assert (run.result, effects, run.steps[0].value) == (0, [1], {"$unsaved": type(value).__name__})


@pytest.mark.parametrize("read", [str, bool, len, list, lambda value: value.id, lambda value: value[0], lambda value: value == 1])
def test_reading_that_value_fails(read):
    saved = record("step", "credit", Value='{"$unsaved": "Response"}')
    fields, _ = replay(lambda job: read(job.step("credit", pytest.fail)), saved)
    assert 'Step "credit" is done, but its value was not saved' in fields["Error"] and "Dead" not in fields


def test_first_run_and_compensation_cannot_read_it_either():
    def handle(job):
        value = job.step("credit", object, on_rollback=("undo", 1))
        with pytest.raises(InvalidError, match="not saved"):
            str(value)
        raise GiveUp("no")

    assert replay(handle)[0]["RollBack"]
    compensates = testing.run(handle, 1).compensations[0].compensates
    assert "not saved" in str(testing.run(lambda job: job.compensates.value["id"], 1, compensates=compensates).error)


@pytest.mark.parametrize(
    ("function", "options"),
    [(object, {"result": dict}), (lambda: "x" * 300_000, {}), (lambda: (print(row) for row in "ab"), {})],
    ids=["typed", "too large", "not run"],
)
def test_other_values_still_make_the_job_dead(function, options):
    assert "invalid_step" in str(testing.run(lambda job: job.step("a", function, **options), 1).error)


@dataclass
class Payment:
    amount_cents: int


@pytest.mark.parametrize("body", ['{"amount_cents": 1998.9999999999998}', '{"amountCents": 500}'])
def test_payload_that_would_change_fails_before_the_handler(body):
    @App("a").job
    def pay(job: Job[Payment]):
        pytest.fail("it has run")

    job = Job("a.pay", {"MessageId": "1", "Body": body, "SystemAttributes": {}})
    assert '"invalid_payload: payload.amount_cents' in pay._handling(()).run(job, None).fields


@pytest.mark.parametrize("is_async", [False, True])
def test_swallowed_retry_fails_the_attempt(is_async, monkeypatch):
    @contextmanager
    def careless(job):
        with suppress(Exception):
            yield

    def handle(job):
        raise RetryAfter(60)

    async def handle_async(job):
        handle(job)

    def error():
        return testing.run(handle_async if is_async else handle, 1, middleware=[careless]).error

    assert str(error()).startswith("swallowed_retry: ")


DJANGO = """
import django, fastqueue
from django.conf import settings
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "db", "CONN_MAX_AGE": MAX_AGE}})
django.setup()
from django.db import connection, transaction
app = fastqueue.App("shop", max_attempts=1)
def run(sql):
    return connection.cursor().execute(sql)
"""


def django_program(folder, max_age, code):
    (folder / "program.py").write_text(DJANGO.replace("MAX_AGE}", f"{max_age}}}") + code)
    done = subprocess.run([sys.executable, "program.py"], cwd=folder, capture_output=True, text=True, timeout=PATIENCE)
    assert done.returncode == 0, done.stderr
    return done.stdout.split()


def test_open_transaction_is_rolled_back(fastqueue_client, tmp_path):
    code = """
def insert(name):
    if name != "plain":
        transaction.set_autocommit(False)
        run("BEGIN")
    run(f"INSERT INTO rows VALUES ('{name}')")
    if name == "committed":
        transaction.commit()
@app.job(concurrency=1)
def write(job):
    job.step("insert", insert, job.data) if job.data == "step" else insert(job.data)
    if job.data == "waits":
        job.wait("nap", 999)
    if job.data == "raises":
        raise OSError
run("CREATE TABLE rows (name)")
handles = write.send_many(["open", "step", "waits", "raises", "committed", "plain"])
app.work(until_empty=True)
print(*("autocommit_off" in (one.status().reason or "") for one in handles), *(name for name, in run("SELECT * FROM rows")))
"""
    assert django_program(tmp_path, None, code) == ["True"] * 3 + ["False"] * 3 + ["committed", "plain"]


def test_aged_connections_are_replaced_without_discover(fastqueue_client, tmp_path):
    code = """
def count_in_session(job):
    run("CREATE TEMP TABLE IF NOT EXISTS seen (job)")
    return run("INSERT INTO seen VALUES (1)").lastrowid
@app.job(concurrency=1)
def in_thread(job):
    return count_in_session(job)
@app.job(processes=1)
def in_child(job):
    return count_in_session(job)
if __name__ == "__main__":
    handles = in_thread.send_many([1, 2]) + in_child.send_many([1, 2])
    app.work(until_empty=True)
    print(*(one.result(0) for one in handles))
"""
    assert django_program(tmp_path, 1e-9, code) == ["1"] * 4
