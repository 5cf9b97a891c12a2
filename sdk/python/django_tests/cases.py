"""Tasks and views that the tests add to the project of the guide."""

import asyncio
import json
import os
import time
from pathlib import Path

from django.contrib.auth.models import User
from django.db import connection, transaction
from django.dispatch import receiver
from django.http import JsonResponse
from django.tasks import signals, task
from django.urls import path
from shop.tasks import welcome

from fastqueue import GiveUp, RetryAfter


def note(name, value):
    with open(f"{name}.notes", "a") as file:
        file.write(json.dumps(value) + "\n")


@receiver([signals.task_enqueued, signals.task_started, signals.task_finished])
def note_signal(signal, task_result, **_):
    name = next(name for name in ("task_enqueued", "task_started", "task_finished") if getattr(signals, name) is signal)
    note(task_result.id, f"{name} {task_result.status}")


@task
def echo(value=None, notes=None):
    if notes:
        note(notes, value)
    return value


@task
def clock():
    return time.time()


@task(takes_context=True)
async def count_users(context, name):
    return [await User.objects.filter(username=name).acount(), context.task_result.id, context.attempt]


@task
def needs_file(name):
    return Path(name).read_text()


@task(takes_context=True)
def flaky(context, failures):
    if context.attempt <= failures:
        raise KeyError(f"attempt {context.attempt}")
    return [error.exception_class_path for error in context.task_result.errors]


@task
def misbehave(how):
    match how:
        case "object":
            return object()
        case "nan":
            return float("nan")
        case "large":
            return "x" * 300_000
        case "long error":
            raise ValueError("ä" * 100_000)
        case "exit":
            raise SystemExit(3)
        case "give up":
            raise GiveUp("no use")
        case "retry":
            raise RetryAfter(0, "busy")
        case "pause":
            raise RetryAfter(600, "429", pause="queue")
        case "hang":
            time.sleep(600)
        case "crash":
            os._exit(9)
    return None


@task
async def sleep_forever():
    await asyncio.sleep(600)


@task
def wait_for_file(name):
    while not Path(name).exists():
        time.sleep(0.02)


@task
def read_when_there(name):
    wait_for_file.call(name)
    return int(Path(name).read_text())


@task
def had_connection():
    was_open = connection.connection is not None
    User.objects.count()
    return was_open


def plain():
    note("plain", "has run")


def register(request, name):
    with transaction.atomic():
        result = welcome.enqueue(User.objects.create_user(name).pk)
        time.sleep(0.3)  # a task that is sent too early would not find its user
        transaction.set_rollback("rollback" in request.GET)
    return JsonResponse({"id": result.id})


async def count(request, name):
    return JsonResponse({"id": (await count_users.aenqueue(name)).id})


urlpatterns = [path("register/<name>", register), path("count/<name>", count)]
