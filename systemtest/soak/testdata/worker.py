"""The two Python workers of the soak test, with the job types of worker_test.go."""

import os

from fastqueue import App, Job

MAX_FINISHED = int(os.environ["SOAK_MAX_FINISHED"])

threads = App("soak-python", keep_finished=45, deduplication_window=45)
tasks = App("soak-asyncio", keep_finished=45, deduplication_window=45)


def record(line: str) -> None:
    os.write(1, f"{line}\n".encode())  # one write, so that threads cannot mix their lines


def echo(job: Job[str]) -> str:
    return job.data


async def echo_async(job: Job[str]) -> str:
    return job.data


child = threads.job(echo, name="child")
child_async = tasks.job(echo_async, name="child")
threads.job(echo, name="latest")
tasks.job(echo_async, name="latest")


@threads.job(max_finished=MAX_FINISHED)
def once(job: Job[str]) -> str:
    record(f"ran {job.key} as {job.id}")
    return job.data


@tasks.job(name="once", max_finished=MAX_FINISHED)
async def once_async(job: Job[str]) -> str:
    record(f"ran {job.key} as {job.id}")
    return job.data


def fail_at_first(job: Job[str]) -> str:
    if job.attempt == 1:
        raise RuntimeError("planned failure")
    return job.data


threads.job(fail_at_first, name="flaky")


@tasks.job(name="flaky")
async def flaky_async(job: Job[str]) -> str:
    return fail_at_first(job)


@threads.job
def flow(job: Job[str]) -> str:
    job.step("send", lambda: child.send(job.data).id)
    result = job.call("child", child, job.data)
    job.wait("sleep", 1)
    job.wait_for("go", 3600)
    return result


@tasks.job(name="flow")
async def flow_async(job: Job[str]) -> str:
    async def send() -> None:
        await child_async.send_async(job.data)

    await job.step_async("send", send)
    result = job.call("child", child_async, job.data)
    job.wait("sleep", 1)
    job.wait_for("go", 3600)
    return result


@threads.batch(size=10, wait=0.2)
def batch(jobs: list[Job[str]]) -> list[str]:
    return [job.data for job in jobs]


@tasks.batch(name="batch", size=10, wait=0.2)
async def batch_async(jobs: list[Job[str]]) -> list[str]:
    return [job.data for job in jobs]


@threads.job(cron="* * * * *")
def cron(job: Job[None]) -> None:
    record("cron fired")


@tasks.job(name="cron", cron="* * * * *")
async def cron_async(job: Job[None]) -> None:
    record("cron fired")
