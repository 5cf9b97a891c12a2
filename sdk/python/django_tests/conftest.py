"""Three real nodes, and the project of docs/django.md. The process of the tests is one more process of that project."""

import json
import os
import re
import shutil
import subprocess
import sys
import time
import urllib.error
import urllib.request
import uuid
from pathlib import Path

import django
import pytest
from django.test import override_settings

from fastqueue import Client
from fastqueue.testing import _free_address

PATIENCE = 90  # seconds; only a failing test waits that long
HERE = Path(__file__).parent
GUIDE = (HERE.parents[2] / "docs/django.md").read_text()
COMMANDS = re.findall(r"```sh\n(.*?)```", GUIDE, re.DOTALL)
MORE_SETTINGS = """
import json, os
ROOT_URLCONF = "shop.cases"
DATABASES["other"] = {**DATABASES["default"], "NAME": BASE_DIR / "other.sqlite3"}
TASKS = json.loads(os.environ.get("TASKS", "null")) or TASKS
"""


def eventually(look):
    deadline = time.monotonic() + PATIENCE
    while not (found := look()):
        assert time.monotonic() < deadline
        time.sleep(0.05)
    return found


def http(url, fields=None, token="none"):
    """Returns None if the server is not ready."""
    request = urllib.request.Request(url, fields and json.dumps(fields).encode(), {"Authorization": f"Bearer {token}"})
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE) as response:
            return json.load(response)
    except OSError as error:
        print(url, error)
        if isinstance(error, urllib.error.HTTPError):
            error.close()
        return None


class Cluster:
    def __init__(self, folder):
        self._folder = folder
        self._peers = [_free_address() for _ in range(3)]
        self.urls = ["http://" + _free_address() for _ in range(3)]
        self.nodes = [self.start(i) for i in range(3)]

    def start(self, i, reserve="1MiB"):
        flags = ["--data-dir", f"node{i}", "--http-addr", self.urls[i].removeprefix("http://"), "--cluster-addr", self._peers[i]]
        flags += ["--peers", ",".join(self._peers), "--disk-reserve", reserve, "--segment-bytes", "4MiB"]
        secrets = {"FASTQUEUE_ADMIN_PASSWORD": "password of the tests", "FASTQUEUE_JOIN_TOKEN": "join-token-of-the-tests-0123456789"}
        with (self._folder / f"node{i}.log").open("a") as log:
            env = {"PATH": os.environ["PATH"], "FASTQUEUE_CONFIG": os.devnull, **secrets}
            return subprocess.Popen(["fastqueue", "serve", *flags], cwd=self._folder, env=env, stdout=log, stderr=log)

    def restart(self, reserve):
        for i, node in enumerate(self.nodes):
            node.kill()
            node.wait()
            self.nodes[i] = self.start(i, reserve)
        eventually(lambda: all(http(url + "/readyz") for url in self.urls))

    def key(self, *rights):
        login = {"username": "admin", "password": "password of the tests"}
        token = eventually(lambda: http(self.urls[0] + "/v1/auth/login", login))["access_token"]
        return eventually(lambda: http(self.urls[0] + "/v1/auth/api-keys", {"name": "test", "can": rights}, token))["key"]


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("nodes"))
    try:
        for name in [name for name in os.environ if name.startswith("FASTQUEUE_")]:
            del os.environ[name]
        os.environ.update(FASTQUEUE_URL=",".join(cluster.urls), FASTQUEUE_API_KEY=cluster.key("manage *"), FASTQUEUE_CONFIG=os.devnull)
        yield cluster
    finally:
        for node in cluster.nodes:
            node.kill()
            node.wait()


@pytest.fixture(scope="session")
def project(cluster, tmp_path_factory):
    os.chdir(tmp_path_factory.mktemp("project"))
    subprocess.run(["bash", "-ec", COMMANDS[0]], check=True)
    files = re.findall(r"```python\n(# (\S+\.py)\n.*?)```", GUIDE, re.DOTALL)
    assert len(files) == GUIDE.count("```python")
    for code, name in [*files, (MORE_SETTINGS, "mysite/settings.py")]:
        with open(name, "a") as file:
            file.write(code)
    shutil.copy(HERE / "cases.py", "shop")
    sys.path.insert(0, os.getcwd())
    os.environ["DJANGO_SETTINGS_MODULE"] = "mysite.settings"
    django.setup()


class Site:
    """Gives a test its own queues, and runs the processes of the project."""

    def __init__(self):
        self.prefix = uuid.uuid4().hex[:8] + "."
        self.queue = Client().queue(self.prefix + "default", text=True)
        self.processes = []

    def tasks(self, **options):
        backend = {"BACKEND": "fastqueue.django.Backend", "QUEUES": ["default", "mail"], "OPTIONS": {"prefix": self.prefix, **options}}
        return {"default": backend}

    def using(self, **options):
        return override_settings(TASKS=self.tasks(**options))

    def start(self, *command, env=None, **more):
        self.processes.append(subprocess.Popen(command, env=os.environ | (env or {}), text=True, **more))
        return self.processes[-1]

    def manage(self, *arguments, stderr=None, **options):
        return self.start(sys.executable, "manage.py", *arguments, env={"TASKS": json.dumps(self.tasks(**options))}, stderr=stderr)

    def worker(self, *flags, **options):
        return self.manage("fastqueue_worker", *flags, **options)

    def failure_of(self, *arguments, **options):
        process = self.manage(*arguments, stderr=subprocess.PIPE, **options)
        printed = process.communicate(timeout=PATIENCE)[1]
        assert process.returncode == 1 and "Traceback" not in printed, printed
        return printed


@pytest.fixture
def site(project):
    site = Site()
    with site.using():
        yield site
    for process in site.processes:
        with process:
            process.kill()


@pytest.fixture
def cases(site):
    from shop import cases

    return cases


def ended(result):
    eventually(lambda: result.refresh() or result.is_finished)
    return result


def notes(name):
    file = Path(f"{name}.notes")
    return [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []
