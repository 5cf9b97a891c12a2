"""Django stays in other processes, because its setup cannot be undone."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from conftest import PATIENCE


@pytest.fixture(autouse=True)
def project(fastqueue_client, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(Path(__file__).with_name("django_project"), tmp_path / "project"))
    monkeypatch.setenv("DJANGO_SETTINGS_MODULE", "settings")


def python(*arguments):
    return subprocess.run([sys.executable, *arguments], capture_output=True, text=True, timeout=3 * PATIENCE)


def test_tests_of_a_project():
    done = python("-m", "django", "test")
    assert done.returncode == 0 and "Ran 0" not in done.stderr, done.stderr


LATE_IMPORT = """
from fastqueue import App
app = App("shop")
def label(job):
    from shop.models import Order
    return Order._meta.label
"""


@pytest.mark.parametrize(
    ("program", "attempts"),
    [
        ("from shop.jobs import app", 1),
        (LATE_IMPORT + "app.job(label)", 2),
    ],
    ids=["at the top, with a child", "in the job"],
)
def test_import_of_models_sets_django_up(fastqueue_client, program, attempts):
    Path("entry.py").write_text(program)
    job = fastqueue_client.queue("shop.label").create(max_attempts=attempts, retry_delay=0).send(1, keep=600)
    with subprocess.Popen([sys.executable, "-m", "fastqueue", "work", "entry:app", "--import-in-children"]) as worker:
        try:
            assert job.result(PATIENCE) == "shop.Order"
        finally:
            worker.terminate()


def test_a_job_can_prepare_its_own_setup(monkeypatch):
    monkeypatch.setenv("DJANGO_SETTINGS_MODULE", "needs_secrets_first")
    Path("entry.py").write_text(LATE_IMPORT + "app.job(label)")
    assert "shop.label" in python("-m", "fastqueue", "export", "entry:app").stdout


def test_second_import_keeps_all_job_types():
    Path("entry.py").write_text("import fastqueue\napp = fastqueue.App('a')\nimport between, shop.models")
    Path("between.py").write_text("import mail")
    Path("mail.py").write_text("from entry import app\napp.job(lambda job: None, name='mail')")
    assert "a.mail" in python("-m", "fastqueue", "export", "entry:app").stdout


def test_rollback_drops_a_send_in_an_event_loop(monkeypatch):
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
    program = """
import asyncio, fastqueue.testing
from django.db import transaction
mail = fastqueue.App("a").remote("mail", bool)
async def order(rolls_back):
    with transaction.atomic():
        mail.send_on_commit(rolls_back)
        transaction.set_rollback(rolls_back)
with fastqueue.testing.recording() as sent:
    asyncio.run(order(True))
    asyncio.run(order(False))
print(sent.of(mail))
"""
    assert python("-c", program).stdout == "[False]\n"


def test_broken_connections_are_replaced_without_discover():
    program = """
import django, fastqueue, settings
settings.DATABASES["default"]["CONN_MAX_AGE"] = None
django.setup()
from django.db import connection
fastqueue._databases._django._TRUSTED_SECONDS = 0  # SQLite has no socket
def count_in_session(job):
    cursor = connection.cursor()
    cursor.execute("CREATE TEMP TABLE IF NOT EXISTS seen (job)")
    print(cursor.execute("INSERT INTO seen VALUES (1)").lastrowid)
    if job.data == "break":
        connection.connection.close()
queue = fastqueue.Client().queue("sessions").create(max_attempts=1)
for action in "keep", "break", "keep":
    queue.send(action)
queue.work(count_in_session, concurrency=1, until_empty=True)
"""
    assert python("-c", program).stdout.split() == ["1", "2", "1"]


def test_broken_settings(monkeypatch):
    monkeypatch.setenv("DJANGO_SETTINGS_MODULE", "absent")
    done = python("-m", "fastqueue", "export", "site_jobs:app")
    assert done.returncode == 1 and "Check DJANGO_SETTINGS_MODULE" in done.stderr.splitlines()[-1]


def test_other_programs_import_no_framework():
    program = """
import sys, fastqueue.testing
app = fastqueue.App("a")
job = app.job(lambda job: job.step("one", int), name="one").send()
app.work(until_empty=True)
print(job.result(0), sys.modules.keys() & {"django", "asgiref", "sqlalchemy"})
"""
    assert python("-c", program).stdout == "0 set()\n"


def test_send_on_commit_waits_for_all_databases_and_outlasts_a_failed_hook():
    program = """
import contextlib, django, fastqueue.testing, settings
settings.DATABASES["other"] = settings.DATABASES["default"] | {"NAME": "other"}
django.setup()
from django.db.transaction import atomic, on_commit, set_rollback
mail = fastqueue.App("a").remote("mail", str)
with fastqueue.testing.recording() as sent:
    for rolls_back in True, False:
        with atomic("other"):
            with atomic():
                mail.send_on_commit(f"both {rolls_back}")
            mail.send_on_commit(f"other {rolls_back}")
            set_rollback(rolls_back, "other")
    with contextlib.suppress(ZeroDivisionError), atomic():
        on_commit(lambda: mail.send("earlier hook"))
        on_commit(lambda: 1 / 0)
        mail.send_on_commit("first")
        with atomic():
            mail.send_on_commit("savepoint")
            set_rollback(True)
        on_commit(lambda: mail.send("skipped hook"))
        mail.send_on_commit("second")
print(*sent.of(mail), sep=", ")
"""
    assert python("-c", program).stdout == "both False, other False, earlier hook, first, second\n"
