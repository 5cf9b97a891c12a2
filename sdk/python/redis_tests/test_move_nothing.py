"""A move that finds nothing, often because of a wrong database."""

import subprocess
import sys


def run(shop, *arguments):
    """Returns the standard output and error of a command with the exit code 0."""
    errors = shop.folder / "errors"
    command = [sys.executable, "-m", "fastqueue.celery", "--app", "moving_app", *arguments]
    process = shop.start(["sh", "-c", '"$@" 2>"$0"', errors, *command], output=subprocess.PIPE)
    return shop.finish(process), errors.read_text()


def test_names_the_database_with_the_tasks(shop):
    shop.settings["broker_transport_options"] = {"global_keyprefix": "shop_"}
    shop.send("a", priority=6)
    wrong, before = shop.url[:-1] + "0", shop.snapshot()
    for flags, summary in [((), "Tasks moved: 0.\n"), (("--dry-run",), "Tasks that would move: 0.\n")]:
        output, errors = run(shop, "move-tasks", wrong, "celery", *flags)
        assert output == summary
        assert "Database 0 of Redis has no tasks for celery. Database 2 has some" in errors
    assert shop.snapshot() == before
    assert "has no tasks" not in shop.move()


def test_names_the_list_of_a_misspelt_queue(shop):
    shop.send("a")
    _, errors = run(shop, "move-tasks", shop.url, "celry")
    assert "Database 2 of Redis has no tasks for celry.\n" in errors and 'The list "celery" stays' in errors


def test_names_the_database_with_the_results(shop):
    shop.app(shop.url, shop.url).backend.store_result("a", 1, "SUCCESS")
    output, errors = run(shop, "move-results", shop.url[:-1] + "0")
    assert output == "Results moved: 0.\n"
    assert "Database 0 of Redis has no results. Database 2 has some" in errors
    assert "has no results" not in shop.run("move-results", shop.url)


def test_works_without_access_to_other_databases(shop):
    shop.send("a")
    shop.redis.execute_command("ACL", "SETUSER", "default", "-select")
    _, errors = run(shop, "move-tasks", shop.url[:-1] + "0", "celery")
    assert "Database 0 of Redis has no tasks for celery.\n" in errors
