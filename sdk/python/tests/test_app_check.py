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
    "moved": (CHARGE + WAIT, WAIT + "; " + CHARGE, 'saved a compensation for "charge"'),
    "no_commit": ('job.step("ship", effect, commit=True); ' + WAIT, WAIT, 'saved a commit for "ship"'),
    "payload": (CHARGE + WAIT, CHARGE.replace("1", "2") + WAIT, "payload 1, but the code has 2"),
    "key_order": (CHARGE.replace("1", "dict(a=1, b=2)") + WAIT, CHARGE.replace("1", "dict(b=2, a=1)") + WAIT, ""),
    "default": (CHARGE.replace("refund, 1", '"shop.undo", {}') + WAIT, CHARGE.replace("refund, 1", "undo, Undo()") + WAIT, ""),
    "removed": (STEP + WAIT, WAIT, "would be held with code_changed"),
    "removed_earlier": (STEP + CHARGE + WAIT, CHARGE + WAIT, 'passes, but the replay does not reach the saved "a"'),
    "slow_branch": ("return overtaken(job)",) * 2 + ("",),
    "dead": (STEP + 'job.step("", effect)',) * 2 + ("",),
    "rare": ('job.wait(f"w{job.data}", 1000 + job.data * 1000)', 'job.wait("w0", 1)', 'waits for the sleep "w1"'),
}

PROGRAM = """
import asyncio, dataclasses
from fastqueue import App, Client, Job
app = App("shop")
@dataclasses.dataclass
class Undo:
    currency: str = "EUR"
@app.job
def undo(job: Job[Undo]): ...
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
async def overtaken(job):
    charged = asyncio.Event()
    async def pay():
        await asyncio.sleep(0.02)
        await job.step_async("charge", charged.set, on_rollback=(refund, job.turn_id))
    async def wait():
        await job.step_async("ask", charged.wait)
        job.wait_for("yes", None)
    await asyncio.gather(pay(), wait())
"""


def program(version):
    renamed = f"app.job(lambda job: {WAIT}, name='v{version}')\n"
    return PROGRAM + renamed + "".join(f"@app.job\ndef {name}(job): {change[version]}\n" for name, change in CHANGES.items())


def test_check_finds_the_breaking_changes(fastqueue_client, tmp_path):
    def check(version, source=None):
        (tmp_path / f"jobs{version}.py").write_text(source or program(version))
        command = [sys.executable, "-m", "fastqueue", "check", f"jobs{version}:app", "--sample", "2"]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=PATIENCE)

    idle, old = fastqueue_client.queue("idle").create(), {}
    exec(program(0), old)
    old["rare"].send_many([0] * 5)
    handles = [old[name].send(1) for name in CHANGES]
    fastqueue_client.queue("shop.v0").send(1)
    old["app"].work(until_empty=True)
    before = [one.status() for one in handles]

    same, changed = check(0), check(1)
    summary = "Checked 26 of 30 waiting jobs: 0 failed.\nNot checked: 1 other jobs with steps, which are dead or not in the sample.\n"
    assert (same.returncode, same.stdout, same.stderr) == (0, summary, "")
    assert (changed.returncode, changed.stderr) == (1, "") and "EFFECT" not in changed.stdout
    lines = dict(line.split(": ", 1) for line in changed.stdout.splitlines())
    assert "no function handles" in lines["shop.v0"] and "14 failed" in changed.stdout
    for name, (_, _, problem) in CHANGES.items():
        assert problem in lines[f"shop.{name}"] if problem else f"shop.{name}" not in lines
    assert [one.status() for one in handles] == before
    assert (old["refund"].queue.details()["ready"], idle.details()["ready"]) == (0, 6)

    hanging = "from fastqueue._app import _check\n_check._MAX_REPLAY_SECONDS = 0\n@app.job\ndef same(job): job.sleep(9999)"
    hung = check(2, PROGRAM + hanging)
    assert hung.returncode == 1 and "has not ended its replay" in hung.stdout
