"""A Django project that wires its worker by hand."""

import functools
import importlib
import os
from contextlib import contextmanager

import django
from asgiref.sync import ThreadSensitiveContext, sync_to_async
from django.apps import apps
from django.db import close_old_connections, connections

from fastqueue import App

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "mysite.settings")
if not apps.ready:
    django.setup()


@contextmanager
def plain_connections(job):
    close_old_connections()
    try:
        yield
    finally:
        close_old_connections()


def async_connections(function):
    @functools.wraps(function)
    async def run(job):
        async with ThreadSensitiveContext():
            try:
                return await function(job)
            finally:
                await sync_to_async(connections.close_all)()

    return run


app = App("mysite", middleware=[plain_connections])
for module in "shop.jobs", "probes.jobs":
    importlib.import_module(module)
