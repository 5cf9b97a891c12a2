import re

import pytest
from project import PATIENCE, Guide, addition, eventually
from shop_checks import Shop

GUIDE = Guide("docs/app-fastapi.md")
MIGRATE, RUN, TEST, SYNC = GUIDE.commands
SERVE, WORK, RELAY = RUN.splitlines()
SERVE_AND_WORK = "uvicorn combined:api"


@pytest.fixture
def site(project, postgres):
    project.env["DATABASE_URL"] = postgres.url
    for name, code in GUIDE.files.items():
        project.write(name, code)
    project.write("combined.py", addition("fastapi_combined.py"))
    project.run("createdb shop")
    project.run(MIGRATE)
    return project


@pytest.mark.parametrize("place", ["apart", "inside"])
def test_project_of_the_guide(site, postgres, fastqueue_client, place):
    site.write("probes.py", addition("fastapi_probes.py"))
    site.write("observed.py", addition("fastapi_lifespan.py"))
    site.replace("jobs.py", "app = App(", "from observed import lifespan\napp = App(")
    site.append("jobs.py", "import probes")
    site.run(SYNC)
    shop = Shop(site, postgres, fastqueue_client, app="shop", table="orders", probes=["in_loop", "in_child"])
    server = site.start(f"{SERVE if place == 'apart' else SERVE_AND_WORK} --port {shop.port}")
    worker = site.start(WORK) if place == "apart" else server
    site.start(RELAY)
    server.wait_for("Uvicorn running")
    shop.check_all()

    # A graceful shutdown finishes the running job, and then closes the lifespan of each process.
    with postgres.closed_gate():
        job = fastqueue_client.queue("shop.in_loop").send(None)
        eventually(postgres.waiting_at_gate)
        worker.terminate()
        worker.wait_for("Stopping: waiting")
    worker.wait(PATIENCE)
    assert (job.status().state, job.status().errors) == ("done", [])
    opened, closed = (sorted(re.findall(rf"{event} in (\d+)", worker.output())) for event in ("opened", "closed"))
    assert len(opened) == 2 and opened == closed


def test_server_exits_if_its_worker_fails(site):
    site.env["FASTQUEUE_API_KEY"] = "wrong"
    server = site.start(f"{SERVE_AND_WORK} --port 0")
    assert server.wait(PATIENCE) != 0
    assert "FASTQUEUE_API_KEY" in server.output()


def test_tests_of_the_guide_pass(site, postgres):
    assert "2 passed in" in site.run(TEST)
    assert postgres.query("SELECT queue FROM fastqueue_outbox") == []
    assert "shop." not in site.run("fastqueue queue list")


def test_commit_after_a_caught_sql_error_sends_nothing(site):
    site.write("caught.py", addition("caught_sql_error.py"))
    for driver in "asyncpg", "psycopg":
        assert site.run(f"python caught.py {driver}").splitlines() == ["failed 1", "sent 2"]
