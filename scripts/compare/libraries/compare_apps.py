"""Measures an application in each library and with the command line. scripts/compare/README.md describes the method."""

import json
import platform
import shlex
import sys
from dataclasses import replace
from functools import partial
from importlib.metadata import version

import app_loads
import compare
import report
from contender import contender
from measure import Result, Row, new_server
from report import HERE, output
from servers import fastqueue_server, redis_server

CLUSTER, REDIS = partial(fastqueue_server, 3), partial(redis_server, "always")

# The numbers are those of the small payloads, or of the small customers.
PYTHON = Row("Python", CLUSTER, ["python", f"{HERE}/apps/in_python.py"], 10_000)
TYPESCRIPT = Row("TypeScript", CLUSTER, ["node", f"{HERE}/apps/in_typescript.mjs"], 10_000)
GO = Row("Go", CLUSTER, ["goapp"], 10_000)
JAVA = Row("Java", CLUSTER, ["java", "InJava"], 10_000)
SPRING = Row("Spring", CLUSTER, ["java", "InSpring"], 10_000)
COMMANDS = Row("Command line", CLUSTER, ["bash", f"{HERE}/apps/in_shell.sh"], 10)
DRAMATIQ = Row("Dramatiq", REDIS, ["python", f"{HERE}/apps/in_dramatiq.py"], 1_000)
BULLMQ = Row("BullMQ", REDIS, ["node", f"{HERE}/apps/in_bullmq.mjs"], 5_000)

BURST, PAYLOADS, FEATURES = "A burst of jobs of 5 ms", "Typed payloads", "Output, searches and schedules"
TABLES = {
    BURST: [PYTHON, TYPESCRIPT, GO, JAVA, SPRING],
    PAYLOADS: [PYTHON, DRAMATIQ, TYPESCRIPT, BULLMQ, GO, JAVA, SPRING],
    FEATURES: [*(replace(row, jobs=100) for row in (PYTHON, TYPESCRIPT, GO, JAVA)), COMMANDS],
}

# Each load has a new server, and a new program with these variables.
LOADS: dict[str, list[tuple[app_loads.Load, dict[str, str]]]] = {
    BURST: [(partial(app_loads.burst, types), {"TYPES": str(types), "JOB_MS": "5"}) for types in (1, 200)],
    PAYLOADS: [(app_loads.payloads, {})],
    FEATURES: [(app_loads.features, {"FEATURES": "1"})],
}


def versions() -> str:
    bullmq = json.loads((HERE / "package.json").read_text())["dependencies"]["bullmq"]
    return (
        f"FastQueue {version('fastqueue')}; Redis {output('redis-server', '--version').split()[2].removeprefix('v=')}; "
        f"Dramatiq {version('dramatiq')} on Python {platform.python_version()}; "
        f"BullMQ {bullmq} on Node.js {output('node', '--version').removeprefix('v')}; Java {output('javac', '--version').split()[1]}"
    )


def main(comparison: compare.Comparison) -> None:
    options = compare.parse_options(comparison)
    rows = compare.select(comparison.tables, options.only)
    command = shlex.join([f"scripts/compare/libraries/{comparison.script}", *sys.argv[1:]])
    circumstances = f"`{command}` on {report.machine(options.dir)}.\n{comparison.versions()}."
    results: dict[str, dict[str, dict[str, list[Result]]]] = {}
    for number in range(1, options.rounds + 1):
        for table, row in rows if number % 2 else reversed(rows):  # no row always follows the same one
            for load, variables in LOADS[table]:
                with new_server(row, options.dir.resolve()) as (server, directory), contender(row, server, directory, variables) as app:
                    list(load(app, options.scale * app_loads.WARM_UP))
                    for operation, result in load(app, options.scale):
                        results.setdefault(table, {}).setdefault(operation, {}).setdefault(row.title, []).append(result)
                        print(f"round {number}, {row.title}: {operation}: {report.cell([result])}", file=sys.stderr)

    legend = (
        "Each cell has the rate per second, and in parentheses the CPU µs of the client + the server for one operation. "
        f"The numbers are medians; rounds: {options.rounds}."
    )
    text = "\n\n".join([*(report.matrix(table, results[table]) for table in results), legend, circumstances])
    print(text)
    if options.write:
        report.write(HERE.parents[2] / "docs/benchmarks.md", comparison.name, text)


if __name__ == "__main__":
    compare.run(compare.Comparison("apps", "apps.sh", __doc__, TABLES, versions), main)
