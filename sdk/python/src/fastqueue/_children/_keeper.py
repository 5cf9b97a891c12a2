"""A program that starts one child process of a worker, and kills it together with all that it has started.

Its arguments are the worker's process ID, the child's pipes and its command. Its standard input is a socket, the lifeline.
It kills when the lifeline has a byte or ends, and when the worker or the child has ended. It runs no code of the user,
so nothing keeps it from that. It writes the child's ID on the lifeline, and its exit code when all is gone.

It imports nothing of this package, so that it starts fast and needs little memory.
"""

import os
import select
import signal
import sys
import time
from contextlib import suppress

_PR_SET_CHILD_SUBREAPER = 36


def _adopt_orphans() -> None:
    """Only Linux lets a process find the descendants that have left their process group."""
    if sys.platform == "linux":
        with suppress(ImportError, OSError, AttributeError):
            import ctypes

            ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def _kill_adopted() -> None:
    for name in filter(str.isdecimal, os.listdir("/proc") if os.path.isdir("/proc") else ()):
        with suppress(OSError, IndexError), open(f"/proc/{name}/stat", "rb") as stat:
            if int(stat.read().rpartition(b")")[2].split()[1]) == os.getpid():
                os.kill(int(name), signal.SIGKILL)


def _reap(codes: dict[int, int], child: int) -> bool:
    """Collects the processes that have ended. Returns False if none is left."""
    try:
        while (ended := os.waitpid(-1, os.WNOHANG))[0]:
            if ended[0] == child:
                codes[child] = os.waitstatus_to_exitcode(ended[1])
    except ChildProcessError:
        return False
    return True


def _kill_group(group: int) -> bool:
    try:
        os.killpg(group, signal.SIGKILL)
    except OSError:
        return False
    return True


def main(worker: int, pipes: list[int], command: list[str]) -> None:
    woken, wake = os.pipe()
    os.set_blocking(wake, False)
    signal.set_wakeup_fd(wake, warn_on_full_buffer=False)
    for number in (signal.SIGCHLD, signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        signal.signal(number, lambda *_: None)  # the worker decides on the stop
    lifeline = os.dup(0)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    _adopt_orphans()
    child = os.posix_spawn(command[0], command, os.environ, setpgroup=0)
    for pipe in pipes:
        os.close(pipe)  # or a dead child would seem to take a job
    codes: dict[int, int] = {}
    with suppress(OSError):
        os.write(lifeline, b"%d\n" % child)
        while _reap(codes, child) and not codes and os.getppid() == worker:  # a fork of the worker has the lifeline, too
            ready = select.select([lifeline, woken], [], [], 0.5)[0]
            if lifeline in ready:
                break
            if ready:
                os.read(woken, 4096)
    patience = time.monotonic() + 2  # for members of the group that another parent must collect
    while (_kill_group(child) and time.monotonic() < patience) | _reap(codes, child):
        time.sleep(0.005)
        _kill_adopted()
    with suppress(OSError):
        os.write(lifeline, b"%d\n" % codes[child])


if __name__ == "__main__":
    main(int(sys.argv[1]), [int(pipe) for pipe in sys.argv[2].split(",")], sys.argv[3:])
