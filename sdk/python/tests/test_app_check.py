"""python -m fastqueue check"""

import subprocess
import sys

from conftest import PATIENCE

CHARGE = 'job.step("charge", effect, on_rollback=(refund, 1)); '
STEP, WAIT, CALL = 'job.step("a", effect); ', 'job.wait_any(["yes", "no"], None)', 'job.call_many("c", "idle", [1, 2])'
BRANCHES = "return branches(job)"

# The old handler, the new one, and what the command says about the change.
CHANGES = {
    "same": (CHARGE + WAIT, CHARGE + WAIT + "; " + STEP, ""),
    "swapped": (WAIT, 'job.wait_any(["no", "yes"], 5)', ""),
    "sends": (WAIT, 'refund.send(1); Client().queue("idle").delete(); ' + WAIT, ""),
    "with_set": ("refund.queue.create_set(job.turn_id, exist_ok=True).seal(); " + WAIT,) * 2 + ("",),
    "calls": (CALL, CALL, ""),
    "parallel": (BRANCHES, BRANCHES, ""),
    "committed": (CHARGE + 'job.step("ship", effect, commit=True); ' + WAIT,) * 2 + ("",),
    "new_step": (WAIT, STEP + WAIT, 'unsaved step "a"'),
    "fewer_names": (WAIT, 'job.wait_for("yes", None)', 'reaches the signal "yes".'),
    "no_wait": (STEP + WAIT, STEP, "ends without that wait"),
    "type": (STEP + WAIT, 'job.step("a", effect, result=int); ' + WAIT, "does not fit"),
    "items": (CALL, CALL.replace("[1", "[0, 1"), "shifted"),
    "gains": (CALL, CALL.replace("])", "], commit=True)"), "the code has commit=True"),
    "loses": (CHARGE + WAIT, 'job.step("charge", effect); ' + WAIT, "the code has on_rollback=None"),
    "target": (CHARGE + WAIT, CHARGE.replace("refund", '"idle"') + WAIT, "the code has on_rollback=idle"),
    "rare": ('job.wait(f"w{job.data}", 1000 + job.data * 1000)', 'job.wait("w0", 1)', 'waits for the sleep "w1"'),
}

PROGRAM = """
import asyncio
from fastqueue import App, Client
app = App("shop")
refund = app.job(lambda job: None, name="refund")
def effect():
    print("EFFECT")
async def branches(job):
    async def steps():
        await job.step_async("first", asyncio.sleep, 0)
        await job.step_async("second", effect)
    async def wait():
        job.wait_for("yes", None)
    await asyncio.gather(steps(), wait())
"""


def program(version):
    return PROGRAM + "".join(f"@app.job\ndef {name}(job): {change[version]}\n" for name, change in CHANGES.items())


def test_check_finds_the_breaking_changes(fastqueue_client, tmp_path):
    def check(version):
        (tmp_path / f"jobs{version}.py").write_text(program(version))
        command = [sys.executable, "-m", "fastqueue", "check", f"jobs{version}:app", "--sample", "2"]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=PATIENCE)

    idle, old = fastqueue_client.queue("idle").create(), {}
    exec(program(0), old)
    old["rare"].send_many([0] * 5)
    handles = [old[name].send(1) for name in CHANGES]
    old["app"].work(until_empty=True)
    before = [one.status() for one in handles]

    same, changed = check(0), check(1)
    assert (same.returncode, same.stdout, same.stderr) == (0, "Checked 17 of 21 waiting jobs: 0 failed.\n", "")
    assert (changed.returncode, changed.stderr) == (1, "") and "EFFECT" not in changed.stdout
    lines = dict(line.split(": ", 1) for line in changed.stdout.splitlines())
    for name, (_, _, problem) in CHANGES.items():
        assert problem in lines[f"shop.{name}"] if problem else f"shop.{name}" not in lines
    assert [one.status() for one in handles] == before
    assert (old["refund"].queue.details()["ready"], idle.details()["ready"]) == (0, 6)
