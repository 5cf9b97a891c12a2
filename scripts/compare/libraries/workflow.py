"""What the contenders with workflows share. Each workflow passes its number through three steps."""

import mmap
import os

AT_A_TIME = 32
POLL_SECONDS = 0.01  # of the peers; their defaults would leave slots idle
STEPS = "first", "second", "third"
NUMBERS = range(int(os.environ["JOBS"]))

with open("ran", "r+b") as file:
    ran = mmap.mmap(file.fileno(), 0)


def add_one(value: int) -> int:
    return value + 1


def finish(number: int, value: int) -> int:
    ran[number] = value == number + len(STEPS)
    return value
