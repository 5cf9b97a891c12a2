"""The program of transactions_system_test.go. Django runs the first half, and SQLAlchemy the second."""

import asyncio
import os
import time

import django
from django.conf import settings
from django.db import transaction
from sqlalchemy import make_url
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from fastqueue import App

url = make_url(os.environ["DATABASE_URL"])
review = App("shop").remote("review", int, key=lambda n: f"k{n}", if_exists="once")


def with_django(numbers: range) -> None:
    database = {"NAME": url.database, "USER": url.username, "PASSWORD": url.password, "HOST": url.host, "PORT": url.port}
    settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", **database}})
    django.setup()
    for n in numbers:
        with transaction.atomic():
            review.send_to_outbox(n)
            job = review.job(f"k{n}").via_outbox()
            if n % 2 == 0:
                job.signal("approval", 1)
                job.signal("approval", 2)
            else:
                job.cancel()
            transaction.set_rollback(n % 3 == 0)
        time.sleep(0.01)


async def with_sqlalchemy(numbers: range) -> None:
    engine = create_async_engine(url.set(drivername="postgresql+psycopg"))
    for n in numbers:
        async with AsyncSession(engine) as session:
            await review.send_to_outbox_async(n, using=session)
            job = review.job_async(f"k{n}").via_outbox(using=session)
            if n % 2 == 0:
                await job.signal("approval", 1)
                await job.signal("approval", 2)
            else:
                await job.cancel()
            await (session.rollback() if n % 3 == 0 else session.commit())
        await asyncio.sleep(0.01)
    await engine.dispose()


with_django(range(250))
asyncio.run(with_sqlalchemy(range(250, 500)))
