"""Compares the libraries for TypeScript and Python with BullMQ, Celery, Absurd and DBOS. scripts/compare/README.md describes the method."""

import argparse
import re
import shlex
import signal
import sys
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

import report
from measure import Result, Row, measure
from processes import Failure
from report import HERE
from servers import fastqueue_server, postgres_server, redis_server


@dataclass(frozen=True)
class Comparison:
    name: str  # of its markers in docs/benchmarks.md
    script: str
    description: str
    tables: dict[str, list[Row]]
    versions: Callable[[], str]


def on_redis(title: str, jobs: int, *program: str) -> list[Row]:
    return [Row(f"{title}, Redis with `{mode}`", partial(redis_server, mode), program, jobs) for mode in ("always", "everysec")]


def on_fastqueue(title: str, jobs: int, *program: str) -> list[Row]:
    return [Row(f"{title}, {name}", partial(fastqueue_server, nodes), program, jobs) for nodes, name in ((1, "1 node"), (3, "3 nodes"))]


def celery_producers(jobs: int) -> list[Row]:
    program = "python", f"{HERE}/with_celery_defaults.py"
    rows = [*on_redis("Celery", jobs, *program), *on_fastqueue("Celery on FastQueue", jobs, *program)]
    return [replace(row, measures_producer=True) for row in rows]


def workflows() -> list[Row]:
    absurd = partial(postgres_server, "SELECT count(*) FROM absurd.t_jobs WHERE state <> 'completed'")
    dbos = partial(postgres_server, "SELECT count(*) FROM dbos.workflow_status WHERE status <> 'SUCCESS'")
    cluster = partial(fastqueue_server, 3)
    rows = [
        Row("Absurd with threads, 1 connection", absurd, ["python", f"{HERE}/with_absurd.py", "1"], 1_000),
        Row("Absurd with threads, 4 connections", absurd, ["python", f"{HERE}/with_absurd.py", "4"], 1_000),
        Row("Absurd with async tasks, 1 connection", absurd, ["python", f"{HERE}/with_absurd.py", "async"], 1_000),
        Row("DBOS with threads", dbos, ["python", f"{HERE}/with_dbos.py"], 600),
        Row("FastQueue with threads, 3 nodes", cluster, ["python", f"{HERE}/with_fastqueue_steps.py", "threads"], 5_000),
        Row("FastQueue with async jobs, 3 nodes", cluster, ["python", f"{HERE}/with_fastqueue_steps.py", "async"], 5_000),
    ]
    return [replace(row, is_workflow=True) for row in rows]


TABLES = {
    "TypeScript, concurrency 100": [
        *on_redis("BullMQ", 15_000, "node", f"{HERE}/with_bullmq.mjs"),
        *on_fastqueue("FastQueue", 50_000, "node", f"{HERE}/with_fastqueue.mjs"),
    ],
    "Python": [
        *on_redis("Celery with 2 processes", 1_000, "python", f"{HERE}/with_celery.py"),
        *on_fastqueue("FastQueue with 2 processes", 20_000, "python", f"{HERE}/with_fastqueue.py", "processes"),
        *on_fastqueue("FastQueue with 2 threads", 40_000, "python", f"{HERE}/with_fastqueue.py", "plain"),
        *on_fastqueue("FastQueue with 100 async jobs", 25_000, "python", f"{HERE}/with_fastqueue.py", "async"),
    ],
    "Python, CPU-bound jobs": [
        on_fastqueue(f"FastQueue with 2 {kind}", 400, "python", f"{HERE}/with_fastqueue.py", f"compute-{kind}")[0]
        for kind in ("threads", "processes")
    ],
    "Python, workflows of three steps, 32 at a time": workflows(),
    "Celery with its defaults, one producer": celery_producers(1_200),
}


def parse_options(comparison: Comparison) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=f"scripts/compare/libraries/{comparison.script}", description=comparison.description)
    parser.add_argument("--rounds", type=int, default=3, help="measurements of each row (default: 3)")
    parser.add_argument("--scale", type=float, default=1, help="factor for the number of jobs, at least 0.01 (default: 1)")
    parser.add_argument("--only", default="", metavar="REGEXP", help="rows whose 'TABLE: ROW' matches, such as 'Python.*1 node'")
    parser.add_argument("--dir", type=Path, default=Path("/var/tmp"), help="directory on a disk for temporary data (default: /var/tmp)")
    parser.add_argument("--write", action="store_true", help="write the results to docs/benchmarks.md")
    options = parser.parse_args()
    if options.rounds < 1 or options.scale < 0.01:
        parser.error("--rounds must be at least 1, and --scale at least 0.01")
    if not options.dir.is_dir():
        parser.error(f"--dir {options.dir} is not a directory")
    return options


def select(tables: dict[str, list[Row]], pattern: str) -> list[tuple[str, Row]]:
    rows = {f"{table}: {row.title}": (table, row) for table in tables for row in tables[table]}
    selected = [row for name, row in rows.items() if re.search(pattern, name, re.IGNORECASE)]
    if not selected:
        raise Failure("\n  ".join([f"--only {pattern} matches none of these rows:", *rows]))
    return selected


def main(comparison: Comparison) -> None:
    options = parse_options(comparison)
    rows = select(comparison.tables, options.only)
    command = shlex.join([f"scripts/compare/libraries/{comparison.script}", *sys.argv[1:]])
    circumstances = f"`{command}` on {report.machine(options.dir)}.\n{comparison.versions()}."
    results: dict[str, dict[str, list[Result]]] = {}
    for number in range(1, options.rounds + 1):
        for table, row in rows if number % 2 else reversed(rows):  # no row always follows the same one
            if row.runs_once and number > 1:
                continue
            result = measure(row, round(row.jobs * options.scale), options.dir.resolve())
            results.setdefault(table, {}).setdefault(row.title, []).append(result)
            print(f"round {number}, {table}: {row.title}: {result.jobs_per_second:,.0f} jobs per second", file=sys.stderr)

    legend = f"The ratio is the rate divided by that of the table's first row. The numbers are medians; rounds: {options.rounds}."
    text = "\n\n".join([*(report.table(table, results[table]) for table in results), legend, circumstances])
    print(text)
    if options.write:
        report.write(HERE.parents[2] / "docs/benchmarks.md", comparison.name, text)


def run(comparison: Comparison, main: Callable[[Comparison], None] = main) -> None:
    for stop in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(stop, lambda number, _: sys.exit(128 + number))  # ends the processes and removes the data
    try:
        main(comparison)
    except (Failure, re.error) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    run(Comparison("libraries", "run.sh", __doc__, TABLES, report.versions))
