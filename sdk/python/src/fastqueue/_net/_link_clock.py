"""Converts the times of a connection's frames to time.monotonic."""

from .. import _clock as time


class Moment:
    """It also reads the wall clock, because the monotonic one stops while a machine sleeps."""

    __slots__ = ("monotonic", "wall")

    def __init__(self) -> None:
        self.monotonic, self.wall = time.monotonic(), time.time()

    def since(self, earlier: Moment) -> float:
        return max(self.monotonic - earlier.monotonic, self.wall - earlier.wall)


class LinkClock:
    """Relies on the moments at which the worker has asked, because any frame can arrive late."""

    def __init__(self, asked: Moment, first_time: int) -> None:
        self._at = asked
        self._time = first_time / 1000  # the connection had at most this time then

    def leased(self, frame_time: int, subscribed: Moment) -> float:
        """Returns the earliest start of the leases in a frame."""
        now = Moment()
        age = now.since(self._at) - (frame_time / 1000 - self._time)
        possible = min(max(age, 0), now.since(subscribed))
        if possible != age:  # a clock has jumped, or connecting was slow
            self._at, self._time = now, frame_time / 1000 + possible
        return now.monotonic - max(age, 0)
