"""The command that runs tasks."""

from argparse import ArgumentParser
from functools import partial
from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.db import connections
from django.tasks import TaskResult, task_backends
from django.tasks.exceptions import InvalidTaskBackend
from django.tasks.signals import task_finished

from fastqueue import FastQueueError, Worker, WorkOptions
from fastqueue.django._backend import Backend
from fastqueue.django._cluster import KEY_SECONDS
from fastqueue.django._handler import handle
from fastqueue.django._late_queue import Create, run_all
from fastqueue.django._slots import TaskSlots


class Command(BaseCommand):
    help = "Run tasks until SIGTERM or Ctrl-C, and then give those that have begun the --drain-time to finish."

    def add_arguments(self, parser: ArgumentParser) -> None:
        add = parser.add_argument
        add("queues", nargs="*", metavar="QUEUE", help="queues whose tasks run (default: all QUEUES of the backend)")
        add("--backend", default="default", help="alias of the backend in TASKS (default: default)")
        add("--concurrency", type=int, metavar="N", help="tasks of each queue that run at a time, each in a thread (default: 1)")
        add("--time-limit", type=float, metavar="SECONDS", help="time after which a task has failed (default: none)")
        add("--drain-time", type=float, metavar="SECONDS", help="time that running tasks get after a stop (default: 30)")
        add("--until-empty", action="store_true", help="end when no task is ready or running")
        add("--visibility-timeout", type=float, metavar="SECONDS", help="time until the tasks of a dead worker run again (default: 30)")

    def handle(self, *args: object, **options: Any) -> None:
        try:
            self._work(options)
        except (FastQueueError, InvalidTaskBackend) as error:
            raise CommandError(error) from error
        finally:
            task_finished.disconnect(self._print)

    def _work(self, options: dict[str, Any]) -> None:
        backend = task_backends[options["backend"]]
        if not isinstance(backend, Backend):
            raise CommandError(f'The BACKEND of TASKS["{backend.alias}"] is not fastqueue.django.Backend. Choose another with --backend.')
        names = sorted(set(options["queues"]) or backend.queues or ["default"])
        if backend.queues and (unknown := set(names) - backend.queues):
            raise CommandError(f"The QUEUES of the backend are {', '.join(sorted(backend.queues))}, and not {', '.join(sorted(unknown))}.")
        given = {name: options[name] for name in WorkOptions.__annotations__ if options.get(name) is not None}
        worker = Worker()
        late: dict[Worker, Create] = {}
        for name in names:
            queue = backend.cluster.queue(name)
            handler, create = partial(handle, backend, name), partial(backend.cluster.creating, queue, queue.details)
            try:
                self._warn(queue.name, create())
                worker.add(queue, handler, **given)
            except FastQueueError as error:
                late[Worker().add(queue, handler, **given)] = create
                if error.code != "limit_reached" or len(late) == len(names):
                    raise
                self.stderr.write(f"The queue {queue.name} will be created when there is room: {error}")
        for one in (worker, *late):
            for assignment in one._assignments:
                assignment.slots = TaskSlots
        if options["verbosity"]:
            task_finished.connect(self._print)
            self._say(f"Waiting for tasks in {', '.join(names)}")
        connections.close_all()  # this thread runs no task
        run_all(worker, late)

    def _warn(self, queue: str, details: dict[str, Any]) -> None:
        if (window := details["deduplication_window"]) < KEY_SECONDS:
            until = f"for {window} seconds" if window else "until their end"
            self.stderr.write(
                f"The results of tasks that are enqueued in a transaction can be read only {until}. "
                f'Run "fastqueue queue update {queue} --deduplication-window 7d".'
            )

    def _print(self, task_result: TaskResult, **_: object) -> None:
        self._say(f"{task_result.status} {task_result.task.module_path} {task_result.id}")

    def _say(self, line: str) -> None:
        self.stdout.write(line)
        self.stdout.flush()
