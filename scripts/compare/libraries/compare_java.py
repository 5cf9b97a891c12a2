"""Compares the Java library with JobRunr and with the Go client. scripts/compare/README.md describes the method."""

from functools import partial

import compare
from measure import Row
from report import HERE, output
from servers import fastqueue_server, postgres_server

POSTGRES = partial(postgres_server, "SELECT count(*) FROM jobrunr_jobs WHERE state <> 'SUCCEEDED'")
NODE = partial(fastqueue_server, 1)
SMALL_HEAP = "-Xmx64m", "-XX:+ExitOnOutOfMemoryError"

TABLES = {
    "Java and Go": [
        Row("JobRunr with 16 threads", POSTGRES, ["java", "WithJobRunr", "16"], 10_000, is_workflow=True),
        Row("JobRunr with 100 threads", POSTGRES, ["java", "WithJobRunr", "100"], 10_000, is_workflow=True, runs_once=True),
        Row("FastQueue for Go", NODE, ["goworker"], 250_000),
        Row("FastQueue for Java", NODE, ["java", "WithFastQueue"], 250_000),
        Row("The same with a million jobs and a heap of 64 MB", NODE, ["java", *SMALL_HEAP, "WithFastQueue"], 1_000_000, runs_once=True),
    ],
}


def versions() -> str:
    jobrunr = next((HERE / "java/target/jars").glob("jobrunr-*.jar")).stem.removeprefix("jobrunr-")
    return (
        f"FastQueue {output(str(HERE.parents[1] / 'version.sh'))}; JobRunr {jobrunr} on Java {output('javac', '--version').split()[1]}; "
        f"PostgreSQL {output('postgres', '--version').split()[2]}"
    )


if __name__ == "__main__":
    compare.run(compare.Comparison("java", "java.sh", __doc__, TABLES, versions))
