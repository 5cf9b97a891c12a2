"""A DAG that waits in the middle until the test has killed the leader. Each run of a task adds a line to the file "runs"."""

import os
import time
from pathlib import Path

from airflow.sdk import DAG, task

HOME = Path(os.environ["AIRFLOW_HOME"])


@task
def note(name: str, waits: bool = False) -> None:
    with (HOME / "runs").open("a") as runs:
        print(name, file=runs)
    while waits and not (HOME / "killed").exists():
        time.sleep(0.1)


with DAG("failover", is_paused_upon_creation=False):
    first, last = (note.override(task_id=name)(name) for name in ("first", "last"))
    during = note.override(task_id="during")("during", waits=True)
    after = [note.override(task_id=name)(name) for name in ("after1", "after2", "after3")]
    first >> during >> after >> last
