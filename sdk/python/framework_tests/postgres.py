"""A PostgreSQL server of the tests, on loopback."""

import os
import secrets
import shutil
import socket
import subprocess
from contextlib import contextmanager
from pathlib import Path

import psycopg


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


class Postgres:
    def __init__(self, folder):
        found = sorted(Path("/usr/lib/postgresql").glob("*/bin/initdb")) or [shutil.which("initdb")]
        assert found[-1], 'PostgreSQL is missing: "CHECK_INSTALL=1 scripts/check.sh frameworks" installs it'
        self.bin, self._folder = Path(found[-1]).parent, folder
        self._user = "nobody" if os.geteuid() == 0 else None  # PostgreSQL does not run as root
        if self._user:
            shutil.chown(folder, self._user)
        port, password = str(free_port()), secrets.token_hex(8)
        self._server = f"postgres://shop:{password}@127.0.0.1:{port}/"
        self.url = self._server + "shop"
        self.env = {"PGHOST": "127.0.0.1", "PGPORT": port, "PGUSER": "shop", "PGPASSWORD": password}
        (folder / "password").write_text(password)
        self._run("initdb", "--username=shop", "--pwfile=password", "--auth=password", "--encoding=UTF8", "--no-locale", "--no-sync")
        self._run("pg_ctl", "start", "--log=log", f"--options=-h 127.0.0.1 -p {port} -k '' -F")

    def _run(self, program, *arguments):
        env = {"PGDATA": str(self._folder / "data"), "LC_ALL": "C"}
        subprocess.run([self.bin / program, *arguments], cwd=self._folder, env=env, user=self._user, check=True)

    def restart(self):
        self._run("pg_ctl", "restart", "--log=log", "--mode=fast")

    def close(self):
        self._run("pg_ctl", "stop", "--mode=immediate")

    def query(self, sql, database="shop"):
        """Returns the first column."""
        with psycopg.connect(self._server + database, autocommit=True) as connection:
            cursor = connection.execute(sql)
            return [row[0] for row in cursor] if cursor.description else []

    @contextmanager
    def closed_gate(self):
        """Blocks each pg_advisory_xact_lock_shared(1), until the block ends or the server restarts."""
        connection = psycopg.connect(self.url, autocommit=True)
        try:
            connection.execute("SELECT pg_advisory_lock(1)")
            yield
        finally:
            connection.close()

    def waiting_at_gate(self):
        return len(self.query("SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"))
