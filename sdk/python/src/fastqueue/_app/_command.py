"""The commands work, sync, check and export."""

import argparse
import asyncio
import importlib
import json
import sys
import traceback
from contextlib import nullcontext, redirect_stdout

from .._children import _program
from .._databases import _django
from .._engine._lifespans import Lifespans
from .._errors import FastQueueError
from .._net._calls import restore_log
from .._work_options import count
from ._app import App
from ._check import check, drop_writes
from ._reload import ReloadedWorker, watch


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m fastqueue", description="Run and deploy the jobs of an App.")
    commands = parser.add_subparsers(dest="command", required=True)
    work = commands.add_parser("work", help="create missing queues, and run jobs")
    work.add_argument("--only", action="extend", type=lambda text: text.replace(",", " ").split(), help="job names, with commas")
    work.add_argument("--reload", action="store_true", help="restart when a Python file changes")
    work.add_argument("--health-port", type=int, metavar="PORT", help="serve /health and /ready on all interfaces")
    work.add_argument("--import-in-children", action="store_true", help="import MODULE in each child process, too")
    work.add_argument("--watched", action="store_true", help=argparse.SUPPRESS)
    sync = commands.add_parser("sync", help="make queues and schedules match the code")
    sync.add_argument("--prune", action="store_true", help="also retire the jobs and settings that the code no longer has")
    replay = commands.add_parser("check", help="replay open jobs against this code, without running steps")
    replay.add_argument("--sample", type=int, default=100, metavar="N", help="jobs to check in each queue (default: 100)")
    for command in work, sync, replay, commands.add_parser("export", help='print a file for "fastqueue apply"'):
        command.add_argument("app", metavar="MODULE:APP", help="where the App is, such as jobs:app")
    return parser.parse_args()


def _load(module: str, name: str) -> App:
    try:
        app = getattr(_django.importing(lambda: importlib.import_module(module)), name, None)
        if isinstance(app, App):
            app._import_jobs()
    except Exception as error:
        if isinstance(error, ModuleNotFoundError) and f"{module}.".startswith(f"{error.name}."):
            sys.exit(f"There is no module {module}. Run the command in the folder that has it, or set PYTHONPATH.")
        traceback.print_exc()
        advice = " Check DJANGO_SETTINGS_MODULE and the settings that it names."
        lacks_django = "django.conf" in sys.modules and not sys.modules["django.conf"].settings.configured
        sys.exit(f"Cannot import {module}. Correct the error above.{advice if lacks_django else ''}")
    if not isinstance(app, App):
        sys.exit(f'The module {module} has no App named "{name}". Give the name of its variable, as in {module}:app.')
    return app


def main() -> None:
    given = _arguments()
    module, _, name = given.app.partition(":")
    if not all(module.split(".")) or "/" in module or module.endswith(".py"):
        sys.exit(f'"{given.app}" names no module. For the variable app in shop/jobs.py, write shop.jobs:app.')
    try:
        if given.command == "work" and given.reload and not given.watched:
            watch(module)
            return
        if given.command == "check":
            drop_writes()
        with redirect_stdout(sys.stderr) if given.command == "export" else nullcontext():
            app = _load(module, name or "app")
        restore_log()
        if given.command == "work":
            _program.entry_module, _program.imports_entry = module, given.import_in_children
        if given.command == "export":
            print(json.dumps(app.export(), indent=2))
        elif given.command == "sync":
            for change in app.sync(prune=given.prune):
                print(change)
        elif given.command == "check":
            with (lifespans := Lifespans(app._lifespan)).blocking():
                sys.exit(0 if asyncio.run(check(app, count("--sample", given.sample), lifespans)) else 1)
        elif given.watched:
            ReloadedWorker(app, given.only, given.health_port, {"drain_time": 0}).run()
        else:
            app.work(only=given.only, health_port=given.health_port)
    except FastQueueError as error:
        sys.exit(f"Error: {error}")
    finally:
        _program.entry_module = None
