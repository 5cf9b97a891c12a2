"""Turns results into Markdown."""

import json
import os
import platform
import re
import subprocess
from collections.abc import Mapping, Sequence
from importlib.metadata import version
from pathlib import Path
from statistics import median

from measure import Result
from processes import Failure

HERE = Path(__file__).resolve().parent


def table(title: str, rows: Mapping[str, Sequence[Result]]) -> str:
    """Returns the medians of each row. Ratios compare with the first row."""
    lines = [
        f"| {title} | jobs per second | ratio | lowest-highest | CPU µs/job: client | server | both |",
        "|---|--:|--:|--:|--:|--:|--:|",
    ]
    first = median(result.jobs_per_second for result in next(iter(rows.values())))
    for name, results in rows.items():
        rates = [result.jobs_per_second for result in results]
        client = median(result.client_cpu_seconds for result in results) * 1e6
        server = median(result.server_cpu_seconds for result in results) * 1e6
        cpu = f"{client:,.0f} | {server:,.0f} | {client + server:,.0f}"
        spread = f"{min(rates):,.0f}-{max(rates):,.0f}"
        lines.append(f"| {name} | {median(rates):,.0f} | {median(rates) / first:.1f}× | {spread} | {cpu} |")
    return "\n".join(lines)


def matrix(title: str, rows: Mapping[str, Mapping[str, Sequence[Result]]]) -> str:
    """Returns the medians of each operation, with a column for each contender."""
    columns = list(dict.fromkeys(name for row in rows.values() for name in row))
    lines = [f"| {title} | {' | '.join(columns)} |", "|---|" + "--:|" * len(columns)]
    for operation, row in rows.items():
        lines.append(f"| {operation} | {' | '.join(cell(row[name]) if name in row else '' for name in columns)} |")
    return "\n".join(lines)


def cell(results: Sequence[Result]) -> str:
    client = median(result.client_cpu_seconds for result in results) * 1e6
    server = median(result.server_cpu_seconds for result in results) * 1e6
    return f"{median(result.jobs_per_second for result in results):,.0f} ({client:,.0f} + {server:,.0f})"


def machine(directory: Path) -> str:
    """Describes the hardware and the disk of the directory."""
    file_system, device = output("df", "--output=fstype,source", str(directory)).splitlines()[1].split(maxsplit=1)
    if file_system == "tmpfs":
        raise Failure(f"{directory} is in memory (tmpfs), where syncs are free: select another directory with --dir")
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    gibibytes = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    cpus = f"{model[1] if model else platform.machine()}, {len(os.sched_getaffinity(0))} CPUs"
    return f"{cpus}, {gibibytes:.0f} GiB, {file_system} on {device}, Linux {platform.release()}"


def versions() -> str:
    packages = json.loads((HERE / "package.json").read_text())["dependencies"]
    return (
        f"FastQueue {version('fastqueue')}; "
        f"Redis {output('redis-server', '--version').split()[2].removeprefix('v=')}; "
        f"BullMQ {packages['bullmq']} with ioredis {packages['ioredis']} on Node.js {output('node', '--version').removeprefix('v')}; "
        f"PostgreSQL {output('postgres', '--version').split()[2]}; "
        f"Celery {version('celery')}, Absurd {version('absurd-sdk')} and DBOS {version('dbos')} on Python {platform.python_version()}"
    )


def write(document: Path, name: str, text: str) -> None:
    """Replaces the text between the markers with this name."""
    begin, end = f"<!-- {name}: begin -->", f"<!-- {name}: end -->"
    before, _, rest = document.read_text().partition(begin)
    if end not in rest:
        raise Failure(f"{document}: {begin} must be followed by {end}")
    document.write_text(f"{before}{begin}\n\n{text}\n\n{end}{rest.partition(end)[2]}")


def output(*command: str) -> str:
    return subprocess.check_output(command, text=True).strip()
