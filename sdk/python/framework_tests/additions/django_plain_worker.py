"""A worker without App, whose threads have a pool of two connections."""

import sys
import time

import django
from django.conf import settings
from django.db import connection

from fastqueue import Client

options = {"pool": {"min_size": 1, "max_size": 2}}
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "OPTIONS": options}})
django.setup()
threads, done, pool = int(sys.argv[1]), [], connection.pool


def query(job):
    connection.cursor().execute("SELECT 1")
    while pool.get_stats()["requests_num"] < threads:
        time.sleep(0.01)
    done.append(job.id)


queue = Client().queue("plain").create(max_attempts=1)
for number in range(12):
    queue.send(number)
queue.work(query, concurrency=threads, until_empty=True)
print(f"{len(done)} jobs, {pool.get_stats()['requests_num']} connects")
