"""Gives each test an empty folder, an empty node, and a PostgreSQL server without the database "shop"."""

import os
import tempfile
from contextlib import closing
from pathlib import Path

import pytest

pytest.register_assert_rewrite("project", "shop_checks")

from postgres import Postgres  # noqa: E402
from project import Project  # noqa: E402


@pytest.fixture(scope="session")
def postgres():
    for name in [name for name in os.environ if name.startswith("PG")]:
        del os.environ[name]
    # The server's user cannot enter the folders of pytest.
    with tempfile.TemporaryDirectory(prefix="fastqueue-postgres-") as folder, closing(Postgres(Path(folder))) as server:
        yield server


@pytest.fixture
def project(tmp_path, postgres, fastqueue_node, fastqueue_client):
    postgres.query("DROP DATABASE IF EXISTS shop WITH (FORCE)", database="postgres")
    # Nothing else is inherited, so that the library cannot tell that it runs below pytest.
    env = {
        "PATH": f"{os.environ['PATH']}:{postgres.bin}",
        "HOME": str(tmp_path),
        "PYTHONUNBUFFERED": "1",
        "FASTQUEUE_CONFIG": os.devnull,
    }
    with closing(Project(tmp_path, env | postgres.env | fastqueue_node.env)) as project:
        yield project
