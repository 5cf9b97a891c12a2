"""The slots of the command fastqueue_worker."""

from .._engine._gate import gate
from .._engine._lasting import LastingSlots
from .._engine._lease import Lease


class TaskSlots(LastingSlots):
    """A task runs as soon as a thread has taken it."""

    def take(self, is_woken: bool) -> Lease | None:
        if lease := super().take(is_woken):
            with gate.lock:
                self.note_run(lease)
        return lease
