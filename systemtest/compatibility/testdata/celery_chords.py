"""Runs chords in each mix of two libraries: celery_chords.py RELEASED_SOURCE TODAYS_SOURCE

A worker of each library has its own queue, and both share a third one. The current folder gets a file for each chord.
"""

import itertools
import os
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

import fastqueue.celery
from celery import Celery, chord  # type: ignore[import-untyped]
from fastqueue import Client

QUEUES = ["old", "new", "both"]
MIXES = list(itertools.product(QUEUES, QUEUES, ["succeeds", "fails"]))  # the queues of the header and of the callback
app = Celery("mix", broker="fastqueue://", backend="fastqueue://")
app.conf.worker_prefetch_multiplier = 1


def run_part(number: int, fails: bool) -> float:
    time.sleep(0.02)
    return 1 / 0 if fails else number


def run_note(results: object, chord: str) -> None:
    with open(chord, "a") as runs:
        runs.write(f"{results}\n")


part, note = app.task(run_part, name="part"), app.task(run_note, name="note")


def produce(version: str) -> None:
    for header, callback, outcome in MIXES:
        name = f"{version}-{header}-{callback}-{outcome}"
        parts = [part.s(i, outcome == "fails" and i == 2).set(queue=header) for i in range(4)]
        on_error = note.si("failed", name).set(queue=callback)
        chord(parts, note.s(name).set(queue=callback).on_error(on_error)).delay()


def main(sources: dict[str, str]) -> None:
    def start(version: str, *arguments: str) -> subprocess.Popen[bytes]:
        env = os.environ | {"PYTHONPATH": f"{sources[version]}/sdk/python/src"}
        return subprocess.Popen([sys.executable, __file__, *arguments], env=env)

    queues = [Client().queue(name).create() for name in QUEUES]
    expected = {f"{version}-{'-'.join(mix)}": "failed\n" if "fails" in mix else "[0, 1, 2, 3]\n" for version in sources for mix in MIXES}
    with ExitStack() as stack:
        for version in sources:
            stack.callback(stack.enter_context(start(version, "work", version)).kill)
            note.apply_async(("ready", version), queue=version).get(120)
        assert [producer.wait() for producer in [start(version, "produce", version) for version in sources]] == [0, 0]
        deadline, quiet_since = time.monotonic() + 300, time.monotonic()
        while time.monotonic() < min(deadline, quiet_since + 2):  # until no task is left that could send a callback again
            time.sleep(0.1)
            if any(details["message_count"] > details["dead"] for details in (queue.details() for queue in queues)):
                quiet_since = time.monotonic()
    runs = {name: Path(name).read_text() if Path(name).exists() else "" for name in expected}
    assert runs == expected, {name: text for name, text in runs.items() if text != expected[name]}
    assert time.monotonic() < deadline, "tasks are left"


assert Path(fastqueue.celery.__file__).is_relative_to(os.environ["PYTHONPATH"])
if sys.argv[1] == "work":
    app.worker_main(["--quiet", "worker", "--pool=solo", f"--queues={sys.argv[2]},both", f"--hostname={sys.argv[2]}"])
elif sys.argv[1] == "produce":
    produce(sys.argv[2])
else:
    main({"old": sys.argv[1], "new": sys.argv[2]})
