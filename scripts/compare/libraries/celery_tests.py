"""Runs Celery's integration tests on Redis and on FastQueue, and lists the differences. celery.sh prepares the folder."""

import re
import signal
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

from processes import Failure, started
from servers import fastqueue_server, redis_server

FILES = [f"t/integration/test_{name}.py" for name in ("canvas", "tasks", "group_chains", "inspect")]
PLUGINS = ["-p", "celery.contrib.pytest", "-p", "fastqueue.celery"]
MOST_DIFFERENCES = 5

Outcomes = dict[str, tuple[str, str]]  # by the name of a test: "passed", "failed" or "skipped", and the reason


def open_guards(source: Path) -> None:
    """Many tests skip every backend but Redis, or those of its base class."""
    for name in FILES:
        text = (source / name).read_text()
        opened = re.sub(r"result_backend\.startswith\(", 'result_backend.replace("fastqueue", "redis").startswith(', text)
        (source / name).write_text(opened.replace("isinstance(manager.app.backend, BaseKeyValueStoreBackend)", "True"))


def run(source: Path, system: str, options: list[str]) -> Outcomes:
    """The tests also use Redis to record which tasks have run."""
    data, report = Path(tempfile.mkdtemp(dir=source)), source / f"{system}.xml"
    print(f"running the tests on {system}, with the log {source / 'log'}", file=sys.stderr)
    with redis_server("everysec", data) as redis, fastqueue_server(1, data) as node:
        url = f"redis://127.0.0.1:{redis.variables['REDIS_PORT']}" if system == "redis" else "fastqueue://"
        variables = {"TEST_BROKER": url, "TEST_BACKEND": url, "REDIS_HOST": "127.0.0.1", "C_FORCE_ROOT": "1"}
        command = ["python", "-m", "pytest", *PLUGINS, "--timeout=300", f"--junitxml={report}", *FILES, *options]
        with started(command, source, variables | redis.variables | node.variables) as tests:
            if tests.wait() not in (0, 1) or not report.exists():
                raise Failure(f"pytest ended with status {tests.returncode}:\n{(source / 'log').read_text()[-3000:]}")
    return outcomes_in(report)


def outcomes_in(report: Path) -> Outcomes:
    outcomes: Outcomes = {}
    for case in ElementTree.parse(report).iter("testcase"):
        name = f"{case.get('classname', '').removeprefix('t.integration.')}.{case.get('name')}"
        outcomes[name] = "passed", ""  # of a test that was repeated, the last run counts
        for tag, outcome in ("skipped", "skipped"), ("error", "failed"), ("failure", "failed"):
            if (found := case.find(tag)) is not None:
                outcomes[name] = outcome, " ".join(found.get("message", "").split())[:150]
    return outcomes


def main() -> None:
    source, options = Path(sys.argv[1]), sys.argv[2:]
    open_guards(source)
    theirs, ours = run(source, "redis", options), run(source, "fastqueue", options)
    missed = 0
    for name in sorted(theirs.keys() | ours.keys()):
        (expected, _), (outcome, reason) = theirs.get(name, ("missing", "")), ours.get(name, ("missing", ""))
        if outcome != expected or outcome == "failed":
            missed += expected == "passed"
            print(f"{name}: {expected} on Redis, {outcome} on FastQueue. {reason}")
    passed = [sum(outcome == "passed" for outcome, _ in outcomes.values()) for outcomes in (theirs, ours)]
    print(f"Of {len(theirs)} tests, {passed[0]} pass on Redis and {passed[1]} on FastQueue. {missed} pass only on Redis.")
    sys.exit(missed > MOST_DIFFERENCES or not passed[0])


if __name__ == "__main__":
    for stop in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(stop, lambda number, _: sys.exit(128 + number))  # ends the processes
    try:
        main()
    except Failure as error:
        sys.exit(str(error))
