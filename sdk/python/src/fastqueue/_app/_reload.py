"""work --reload: a process that watches files, and a new worker process for each change."""

import asyncio
import os
import re
import signal
import subprocess
import sys
from contextlib import suppress
from importlib.util import cache_from_source, find_spec
from pathlib import Path
from typing import Any

from .._errors import AuthError, FastQueueError, UpgradeError, invalid, is_temporary
from .._forks import flush_output
from .._net._calls import Api, Call, log
from ._work import AppWorker

_NO_SYNC = "--reload syncs only with a node on this machine, and with the permission manage."
_WATCHING: Any = {"debounce": 300, "rust_timeout": 100, "yield_on_timeout": True, "ignore_permission_denied": True}


class ReloadedWorker(AppWorker):
    """Returns its jobs at a stop, and exits without waiting for their threads."""

    _watcher_pid = os.getppid()

    def _set_up(self, api: Api, names: list[str]) -> Call[None]:
        is_local = all(re.fullmatch(r"localhost|::1|127(\.\d+){3}", one.host) for one in api.settings.addresses)
        if not is_local:
            log.info(_NO_SYNC)
        elif (yield from self._sync(api)):
            return
        yield from super()._set_up(api, names)

    def _sync(self, api: Api) -> Call[bool]:
        """Returns False if the node refuses, because the worker may still be able to run its jobs."""
        try:
            for change in (yield from self._app._deployment.sync(api, prune=False)):
                log.info("%s", change)
            return True
        except AuthError:
            log.info(_NO_SYNC)
        except FastQueueError as error:
            if is_temporary(error) or isinstance(error, UpgradeError):
                raise
            log.warning("The worker starts without a sync: %s", error)
        return False

    async def _stop_with_watcher(self) -> None:
        while os.getppid() == self._watcher_pid:
            await asyncio.sleep(0.5)
        self.stop()

    async def _serve(self, loop: asyncio.AbstractEventLoop | None) -> None:
        self._hang_seconds = 0.05
        self._orphan_check = asyncio.create_task(self._stop_with_watcher())
        await super()._serve(loop)
        if not self._lifespans.functions:
            self._exit()

    def run(self) -> None:
        super().run()
        self._exit()

    def _exit(self) -> None:
        flush_output()
        os._exit(0)


def _stop(worker: subprocess.Popen[bytes] | None) -> None:
    if worker:
        worker.terminate()
        with suppress(subprocess.TimeoutExpired):
            worker.wait(5)
        worker.kill()
        worker.wait()


def watch(module: str) -> None:
    """This process never imports the application, so it outlives any error there."""
    try:
        import watchfiles
    except ImportError:
        raise invalid('--reload needs the extra fastqueue[reload]. Add it with "pip install watchfiles".') from None
    spec = find_spec(module.partition(".")[0])
    folders = {Path.cwd(), Path(spec.origin).parent if spec and spec.origin and spec.has_location else Path.cwd()}
    command = [sys.executable, *sys.orig_argv[1:], "--watched"]
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    worker, is_first = None, True
    try:
        for changes in watchfiles.watch(*folders, watch_filter=watchfiles.PythonFilter(), **_WATCHING):
            if changes or is_first:
                _stop(worker)
                for path in {path for _, path in changes}:
                    print(f"Reloading, because {path} has changed.", file=sys.stderr)
                    with suppress(OSError):  # Python's cache misses a second save within one second
                        os.remove(cache_from_source(path))
                worker, is_first = subprocess.Popen(command), False
            elif worker and worker.poll() is not None:
                print("The worker has ended. Save a file to start it again.", file=sys.stderr)
                worker = None
    except KeyboardInterrupt:
        pass
    finally:
        _stop(worker)
