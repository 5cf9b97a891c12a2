import contextlib
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest
from conftest import PATIENCE, eventually
from test_worker import reason_of

from fastqueue import Client, InvalidError, Worker

PROGRAM = Path(__file__).with_name("child_program.py")


@pytest.fixture
def python(fastqueue_client, tmp_path):
    """Starts a program in a process group of its own."""
    with contextlib.ExitStack() as stack:

        def start(*arguments):
            pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
            program = subprocess.Popen([sys.executable, *arguments], cwd=tmp_path, text=True, start_new_session=True, **pipes)
            stack.enter_context(program)
            stack.callback(program.kill)
            return program

        yield start


@pytest.fixture
def work(python):
    return lambda **options: python(PROGRAM, json.dumps({"processes": 1} | options))


def is_alive(pid):
    try:
        os.kill(int(pid), 0)
    except ProcessLookupError:
        return False
    return True


def test_child_can_do_what_a_thread_can(queue, fastqueue_client, work):
    receipts = fastqueue_client.queue("receipts").create()
    traced = {"traceparent": f"00-{'a' * 32}-{'b' * 16}-01"}
    everything = queue.send({"action": "everything"}, attributes=traced)
    actions = ["async", "async", "give up", "raise", "retry"]
    _, second, gives_up, raises, retries, wrong = queue.send_many([*({"action": one} for one in actions), {"action": 1}])
    printed, logged = work(until_empty=True).communicate(timeout=PATIENCE)
    assert everything.result(0) == [True, "a" * 32]
    assert (printed, receipts.details()["ready"]) == ("printed\n", 1)
    assert logged.count("log of shop: order 17\n") == logged.count("ValueError: no paper") == 1
    assert second.result(0) == [2, 1]  # the same child with the same event loop
    assert (reason_of(gives_up), retries.status().errors) == ("no such user", ["slow down"])
    assert "in handle" in reason_of(raises) and reason_of(wrong).startswith("invalid_payload")


def test_crash_fails_only_its_own_attempt(queue, work):
    worker = work(jobs_per_process=2)
    actions = ["ok", "ok", "exit", "kill", "ok"]
    first, second, exits, killed, third = queue.send_many([{"action": action} for action in actions])
    assert reason_of(exits) == "process_died: the process of the job has exited with code 3"
    assert "killed by SIGKILL, as happens when memory runs out" in reason_of(killed)
    idle = third.result(PATIENCE)
    assert first.result(0) == second.result(0) != idle
    os.kill(idle, signal.SIGKILL)
    eventually(lambda: not is_alive(idle))
    last = queue.send({"action": "ok"}).result(PATIENCE)
    worker.terminate()
    assert worker.wait(PATIENCE) == 0 and not is_alive(last)


def test_directory_and_alarm_of_a_job_do_not_reach_the_next_one(queue, work, tmp_path):
    work()
    jobs = queue.send_many([{"action": "litter"}] * 2)
    assert [job.result(PATIENCE) for job in jobs] == [[str(tmp_path), 0]] * 2


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_failed_attempt_ends_with_its_processes_and_keeps_its_child_if_it_has_none(queue, work):
    work()
    before, _, after, orphan = queue.send_many([{"action": one} for one in ["ok", "raise", "ok", "orphan"]])
    assert before.result(PATIENCE) == after.result(PATIENCE)
    assert not is_alive(reason_of(orphan))


def test_last_attempt_is_not_lost_with_a_child_that_dies_before_it_begins(queue, work):
    queue.update(max_attempts=1)
    work()
    idle = queue.send({"action": "ok"}).result(PATIENCE)
    os.kill(idle, signal.SIGSTOP)
    job = queue.send({"action": "ok"})
    eventually(lambda: job.status().state == "leased")
    time.sleep(0.5)  # for the handover, which nothing shows
    os.kill(idle, signal.SIGKILL)
    assert job.result(PATIENCE) != idle


def test_time_limit_kills_the_family_before_the_attempt_ends(queue, work):
    worker = work(time_limit=0.1, waits_for_progress=True)
    hung, polite = queue.send_many([{"action": "hold the GIL"}, {"action": "sleep", "argument": "100"}])
    family = worker.stdout.readline().split()
    assert reason_of(hung) == "time_limit: the job has reached its time limit, and its process was killed"
    assert len(family) > 1 and not any(map(is_alive, family))
    assert reason_of(polite).startswith("time_limit: the job has reached its time limit: JobCancelled")
    assert [worker.stdout.readline() for _ in range(2)] == ["sleeping\n", "cleaned up\n"]


def test_time_limit_kills_a_child_whose_keeper_was_killed(queue, work):
    work(time_limit=0.5)
    hung, following = queue.send_many([{"action": "lose the keeper"}, {"action": "ok"}])
    assert "its process was killed" in reason_of(hung) and following.result(PATIENCE)


def test_cancel_and_the_death_of_the_worker_kill_the_family(queue, work):
    worker = work()
    cancelled, _ = queue.send_many([{"action": "hang"}, {"action": "hold the GIL"}])
    first = worker.stdout.readline().split()
    eventually(lambda: cancelled.status().progress == "hanging")
    cancelled.cancel()
    second = worker.stdout.readline().split()
    assert first and not any(map(is_alive, first)) and second and all(map(is_alive, second))
    worker.kill()
    eventually(lambda: not any(map(is_alive, second)))


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_signal_for_all_processes_drains(queue, work, number):
    worker = work()
    child = queue.send({"action": "ok"}).result(PATIENCE)
    job = queue.send({"action": "sleep", "argument": "0.3"})
    assert worker.stdout.readline() == "sleeping\n"
    os.killpg(worker.pid, number)
    os.kill(child, number)  # as systemd does
    assert (worker.wait(PATIENCE), job.result(0)) == (0, child)


HANDLER = "import os, time\nfrom fastqueue import Client\nq = Client().queue('jobs')\ndef handle(job): return os.getpid()\n"
WORK = "q.work(handle, processes=1, until_empty=True)"
IN_CHILD = "if os.getpid() != int(os.environ.setdefault('WORKER', str(os.getpid()))): "


@pytest.mark.parametrize(
    ("module", "script", "error"),
    [
        (HANDLER, f"from app import q, handle\n{WORK}\nq.send(2)", ""),
        ("", HANDLER + WORK, "would run its line 3 again. Move the call"),
        ("", f"{HANDLER}if __name__ == '__main__':\n def inner(job): pass\n q.work(inner, processes=1)", "at the top level of a file"),
        (HANDLER + WORK, "import app", "starts a worker while a child process imports it"),
        (HANDLER + IN_CHILD + "1 / 0", f"from app import *\n{WORK}", "cannot start: ZeroDivisionError"),
        (HANDLER + IN_CHILD + "time.sleep(100)", "from app import *\nq.work(handle, processes=2, start_timeout=0.3)", "within 0.3 s"),
    ],
    ids=["only imports", "no guard", "under the guard", "work at import", "fails at import", "hangs at import"],
)
def test_program_works_or_fails_at_the_start(queue, python, tmp_path, module, script, error):
    (tmp_path / "app.py").write_text(module)
    (tmp_path / "main.py").write_text(script)
    job, worker = queue.send(1), python("main.py")
    logged = worker.communicate(timeout=PATIENCE)[1]
    if error:
        assert error in logged.splitlines()[-1] and (worker.returncode, job.status().attempts) == (1, 0)
    else:
        assert job.result(0) != worker.pid and (logged, queue.details()["ready"]) == ("", 1)


def test_event_loop_of_a_child_runs_between_jobs(queue, python, tmp_path):
    handler = "async def handle(job): asyncio.get_running_loop().call_later(0.05, os.mkdir, job.data)"
    (tmp_path / "app.py").write_text(f"import asyncio\n{HANDLER}{handler}")
    python("-c", "from app import *; q.work(handle, processes=1)")
    for name in ("first", "second"):
        queue.send(name).result(PATIENCE)
        eventually((tmp_path / name).exists)


def test_job_of_a_module_can_spawn_processes(queue, python, tmp_path):
    imports = "import multiprocessing\nfrom concurrent.futures import ProcessPoolExecutor\nfrom .app import q\n"
    handler = "def handle(job): return ProcessPoolExecutor(1, multiprocessing.get_context('spawn')).submit(seven).result()\n"
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/app.py").write_text(HANDLER)
    (tmp_path / "shop/main.py").write_text(f"{imports}def seven(): return 7\n{handler}if __name__ == '__main__': {WORK}")
    job = queue.send(1)
    python("-m", "shop.main")
    assert job.result(PATIENCE) == 7


INTERRUPTED = """
import contextlib, logging, signal
logging.raiseExceptions = False

def interrupt(*_):
    logging.error("interrupted")
    raise TimeoutError

def handle(job):
    signal.signal(signal.SIGALRM, interrupt)
    with contextlib.suppress(TimeoutError):
        logging.error("holds up the worker")
        logging.error("x" * 1_000_000)
    return 7

class Alarm(logging.Handler):
    def emit(self, record):
        if record.msg == "holds up the worker":
            time.sleep(0.2)  # until the pipe is full, which nothing shows
            os.kill(record.process, signal.SIGALRM)
"""


def test_signal_handler_can_interrupt_a_long_log_record(queue, python, tmp_path):
    (tmp_path / "app.py").write_text(HANDLER + INTERRUPTED)
    job = queue.send(1)
    python("-c", f"from app import *; logging.root.addHandler(Alarm()); {WORK}")
    assert job.result(PATIENCE) == 7


def test_running_worker_outlasts_imports_that_fail(queue, python, tmp_path):
    fails = "if 0 < os.path.getsize('starts') < 7: open('starts', 'a').write('.'); 1 / 0\n"
    breaks = "def handle(job): return open('starts', 'a').write('.')\n"
    run = "fastqueue._children._pool._LONGEST_PAUSE = 0; q.work(handle, processes=1, jobs_per_process=1, until_empty=True)"
    (tmp_path / "starts").touch()
    (tmp_path / "app.py").write_text(HANDLER + fails + breaks)
    (tmp_path / "main.py").write_text(f"import fastqueue._children._pool\nfrom app import *\nif __name__ == '__main__': {run}")
    jobs, worker = queue.send_many(range(2)), python("main.py")
    logged = worker.communicate(timeout=3 * PATIENCE)[1]
    assert (worker.returncode, logged.count("will try again"), [job.result(0) for job in jobs]) == (0, 6, [1, 1])


def test_queues_share_the_processes_of_a_worker(queue, fastqueue_client, python, tmp_path):
    other = fastqueue_client.queue("other").create(keep_finished=60)
    run = "Worker(processes=1, until_empty=True).add(q, handle).add(Client().queue('other'), handle).run()"
    (tmp_path / "main.py").write_text(f"{HANDLER}if __name__ == '__main__':\n from fastqueue import Worker\n {run}")
    jobs, worker = queue.send_many(range(3)) + other.send_many(range(3)), python("main.py")
    assert worker.wait(PATIENCE) == 0
    assert len({job.result(0) for job in jobs} - {worker.pid}) == 1


@pytest.mark.parametrize(
    ("handler", "options", "error"),
    [
        (lambda job: 1, {"processes": 1}, "top level of a module"),
        (print, {"processes": 0}, "processes must be"),
        (print, {"processes": 2, "concurrency": 8}, "without concurrency"),
        (print, {"jobs_per_process": 5}, "need processes"),
    ],
)
def test_wrong_options(handler, options, error):
    with pytest.raises(InvalidError, match=error):
        Worker().add(Client().queue("jobs"), handler, **options)
