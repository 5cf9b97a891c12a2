import pytest
from project import Guide, addition
from shop_checks import Shop

GUIDE = Guide("docs/app-django.md")
CREATE, MIGRATE, RUN, TEST, SYNC = GUIDE.commands
SERVE, WORK, RELAY = RUN.splitlines()
SETTINGS = "mysite/settings.py"
PROBES = ["in_thread", "in_loop", "in_child", "in_loop_of_child", "in_timed_step"]
POOL_SETTINGS = """
import sys
DATABASES["default"].update(ATOMIC_REQUESTS=True, OPTIONS=dict(pool=dict(min_size=1)))
if "work" in sys.argv:
    DATABASES["default"]["OPTIONS"]["pool"]["min_size"] = {size}
    DATABASES["default"]["CONN_HEALTH_CHECKS"] = {health_checks}
"""


@pytest.fixture
def site(project):
    project.run(CREATE)
    for name, code in GUIDE.files.items():
        project.write(name, code, "a" if name == SETTINGS else "w")
    return project


@pytest.fixture
def check_shop(site, postgres, fastqueue_client):
    site.write("probes/__init__.py", "")
    site.write("probes/jobs.py", addition("django_probes.py"))
    site.append(SETTINGS, 'INSTALLED_APPS += ["probes"]')

    def check(gunicorn_flags="", probes=PROBES):
        site.run(MIGRATE)
        shop = Shop(site, postgres, fastqueue_client, app="mysite", table="shop_order", probes=probes)
        server = site.start(f"{SERVE} --no-control-socket --bind 127.0.0.1:{shop.port} {gunicorn_flags}")
        worker, relay = site.start(WORK), site.start(RELAY)
        server.wait_for("Listening at")
        worker.wait_for("Working on")
        shop.check_all()
        assert postgres.query("SELECT count(*) FROM shop_parcel") == [2]
        assert [process.stop() for process in (server, worker, relay)] == [0, 0, 0]

    return check


def test_wiring_has_five_lines():
    assert len([line for line in GUIDE.files["mysite/jobs.py"].splitlines() if line]) <= 5
    assert "fastqueue" not in GUIDE.files[SETTINGS].lower()


def test_project_of_the_guide(check_shop):
    check_shop()


@pytest.mark.parametrize(("size", "health_checks"), [(3, False), (11, True)])
def test_with_a_pool_and_atomic_requests(site, check_shop, size, health_checks):
    """Threads must share the small pool. After a restart, the large one is full of broken connections."""
    site.append(SETTINGS, POOL_SETTINGS.format(size=size, health_checks=health_checks))
    assert "mysite.in_child" in site.run(SYNC)
    check_shop("--preload --threads 2")


@pytest.mark.parametrize(("threads", "expected"), [(2, "12 jobs, 2 connects"), (4, "12 jobs, ")])
def test_plain_worker_keeps_pooled_connections_unless_threads_would_starve(project, threads, expected):
    project.write("plain.py", addition("django_plain_worker.py"))
    output = project.run(f"python plain.py {threads}")
    assert expected in output
    assert ("no connection left" in output) == (threads > 2)


def test_wired_by_hand(site, check_shop):
    """The project does not use App.discover."""
    site.write("mysite/jobs.py", addition("django_by_hand.py"))
    site.append(SETTINGS, 'DATABASES["default"]["CONN_HEALTH_CHECKS"] = False')
    site.replace("probes/jobs.py", "import app", "import app, async_connections")
    site.replace("probes/jobs.py", "async def", "@async_connections\nasync def")
    site.replace("shop/views.py", "receipt.send_on_commit(order.pk)", "transaction.on_commit(lambda: receipt.send(order.pk))")
    insert = "INSERT INTO fastqueue_outbox (queue, body) VALUES (%s, %s)"
    execute = f'transaction.get_connection().cursor().execute("{insert}", [ship.name, str(order.pk)])'
    site.replace("shop/views.py", "ship.send_to_outbox(order.pk)", execute)
    check_shop(probes=[name for name in PROBES if name != "in_timed_step"])


def test_tests_of_the_guide_pass_and_find_mistakes(site):
    site.run(MIGRATE)
    assert "Ran 3 tests" in site.run(TEST)

    site.replace("shop/views.py", "send_on_commit", "send")
    site.replace("shop/jobs.py", "def ship", "@transaction.atomic\ndef ship")
    site.replace("shop/tests.py", "testing.bound(), ", "")
    output = site.run(TEST, exit_code=1)
    assert "FAILED (failures=1, errors=2)" in output
    assert "InTransactionError: send_in_transaction: " in output
    assert "step_in_transaction: " in output
    assert "which can be a real cluster" in output
    assert "mysite." not in site.run("fastqueue queue list")
