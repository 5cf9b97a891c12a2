"""A Celery worker runs each task once while the nodes restart one by one."""

import collections
import os
import pathlib
import subprocess
import time

import boto3
from shop import app  # the example in docs/sqs.md

TASKS = 10_000
VISIBILITY_TIMEOUT = 20
RUNS = pathlib.Path("runs")
# With its default of one second, Celery needs 20 minutes on two CPUs. CELERY_DEFAULTS=1 keeps it.
if not os.environ.get("CELERY_DEFAULTS"):
    app.conf.broker_transport_options["polling_interval"] = 0.01


@app.task(name="record")
def record(number):
    if number == 0:
        time.sleep(VISIBILITY_TIMEOUT + 5)
    with RUNS.open("a") as runs:
        runs.write(f"{number}\n")


def wait_until(what, condition):
    deadline = time.monotonic() + 1800
    while not condition():
        assert time.monotonic() < deadline, f"waited too long until {what}"
        time.sleep(0.2)


def main():
    sqs = boto3.client("sqs", endpoint_url=os.environ["SQS_ENDPOINT"])
    url = sqs.create_queue(QueueName="celery", Attributes={"VisibilityTimeout": str(VISIBILITY_TIMEOUT)})["QueueUrl"]

    def queue_is_empty():
        names = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]
        return set(sqs.get_queue_attributes(QueueUrl=url, AttributeNames=names)["Attributes"].values()) == {"0"}

    RUNS.touch()
    restart = pathlib.Path(os.environ["RESTART_NODES"])
    worker = subprocess.Popen(["celery", "--quiet", "--app", "celery_tasks", "worker"])
    try:
        for number in range(TASKS):
            record.delay(number)
            if number == 100:
                wait_until("the worker runs", RUNS.read_text)
                restart.touch()
        wait_until("all tasks have run", lambda: len(set(RUNS.read_text().split())) == TASKS)
        wait_until("all nodes have restarted", lambda: not restart.exists())
        wait_until("the queue is empty", queue_is_empty)
    finally:
        worker.terminate()
        worker.wait()
    repeated = [number for number, runs in collections.Counter(RUNS.read_text().split()).items() if runs > 1]
    assert not repeated, f"these tasks ran more than once: {repeated}"
    print(f"    Celery passed: {TASKS} tasks ran once each")


if __name__ == "__main__":
    main()
