"""The jobs of a second Django app, which count the orders in each place where a job can run."""

from asgiref.sync import sync_to_async
from django.db import connection
from mysite.jobs import app
from shop.models import Order

from fastqueue import Job


def pass_gate():
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_advisory_xact_lock_shared(1)")


def count():
    pass_gate()
    return Order.objects.count()


@app.job
def in_thread(job: Job[None]) -> int:
    return count()


@app.job
async def in_loop(job: Job[None]) -> int:
    await sync_to_async(pass_gate)()
    return await Order.objects.acount()


@app.job(processes=1)
def in_child(job: Job[None]) -> int:
    return count()


@app.job(processes=1)
async def in_loop_of_child(job: Job[None]) -> int:
    await sync_to_async(pass_gate)()
    return await Order.objects.acount()


@app.job
def in_timed_step(job: Job[None]) -> int:
    return job.step("count", count, timeout=600)
