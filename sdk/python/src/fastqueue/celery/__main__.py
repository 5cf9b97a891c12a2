"""python -m fastqueue.celery, which moves an application's tasks and results from Redis.

It is no subcommand of `celery`, because Celery imports all its plugins in every process.
This package would then add its signal handlers to workers that do not use FastQueue.
"""

import io
import json
import re
import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from importlib.util import find_spec
from typing import IO, Any

import click
from celery import Celery
from celery.app.utils import find_app

from .._errors import FastQueueError
from .._reason import describe
from ._move_report import Report, without_passwords

_REDIS_URL = re.compile(r"(rediss?|sentinel|redis\+socket)://")
_dry_run = click.option("--dry-run", is_flag=True, help="Count and check everything, but change nothing.")


@click.group()
@click.option("-A", "--app", required=True, help="The Celery application, as for the command celery.")
@click.pass_context
def command(context: click.Context, /, app: str) -> None:
    """Move the tasks and results of a Celery application from Redis to FastQueue.

    The application's broker and result backend are the destination.
    The exit code is 1 if something could not be moved. You can repeat both commands.
    """
    context.obj = app


@command.command("move-tasks")
@click.argument("redis_url")
@click.argument("queues", nargs=-1, required=True)
@_dry_run
@click.option("--revoked", type=click.File(), help='A file with the output of "celery inspect revoked --json".')
@click.option("--unacked", is_flag=True, help="Also move the tasks that killed workers held. All old workers must have exited.")
@click.pass_obj
def move_tasks(app: str, /, redis_url: str, queues: tuple[str, ...], dry_run: bool, revoked: IO[str] | None, unacked: bool) -> None:
    """Move the tasks of QUEUES from Redis to the application's broker."""
    with _reporting(redis_url, "tasks", dry_run) as report:
        from ._move_tasks import move

        move(_load(app), redis_url, list(dict.fromkeys(queues)), _read_ids(revoked), unacked, report)


@command.command("move-results")
@click.argument("redis_url")
@_dry_run
@click.pass_obj
def move_results(app: str, /, redis_url: str, dry_run: bool) -> None:
    """Copy results and saved groups from Redis to the application's result backend."""
    with _reporting(redis_url, "results", dry_run) as report:
        from ._move_results import move

        move(_load(app), redis_url, report)


def _load(name: str) -> Any:
    try:
        app = find_app(name)
    except Exception as error:
        raise click.UsageError(f"Cannot load the application {name}: {describe(error)}") from error
    if not isinstance(app, Celery):
        raise click.UsageError(f"{name} is not a Celery application.")
    return app


def _read_ids(file: IO[str] | None) -> set[str]:
    with suppress(ValueError, AttributeError, TypeError):
        lists = json.load(file).values() if file else []
        if all(isinstance(ids, list) for ids in lists):
            return {id for ids in lists for id in ids}
    raise click.UsageError('--revoked needs the output of "celery inspect revoked --json", with a list for each worker.')


@contextmanager
def _reporting(redis_url: str, noun: str, is_dry_run: bool) -> Iterator[Report]:
    """Checks what both commands need, explains their errors, and sets the exit code."""
    if not _REDIS_URL.match(redis_url):
        raise click.UsageError("REDIS_URL must look like redis://HOST:6379/0, or begin with rediss://, sentinel:// or redis+socket://.")
    if not find_spec("redis"):
        raise click.ClickException('The package redis is missing. Install it with: pip install "celery[redis]"')
    from redis import RedisError  # type: ignore[import-not-found, unused-ignore]

    report = Report(noun, is_dry_run)
    try:
        yield report
    except (FastQueueError, RedisError) as error:
        source = "Redis" if isinstance(error, RedisError) else "FastQueue"
        advice = f"The other {noun} are still in Redis. Remove the cause, and repeat the command."
        raise click.ClickException(f"{source}: {error}\n{report.summary()} {advice}") from error
    click.echo(report.summary())
    sys.exit(0 if report.is_complete else 1)


def main() -> None:
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the current batch returns to its queue
    try:
        command(prog_name="python -m fastqueue.celery", standalone_mode=False)
    except click.ClickException as error:
        text = io.StringIO()
        error.show(text)
        click.echo(without_passwords(text.getvalue()), err=True, nl=False)  # it can quote a misplaced URL
        sys.exit(error.exit_code)
    except click.Abort:
        sys.exit("Interrupted. Repeat the command to move the rest.")


if __name__ == "__main__":
    main()
