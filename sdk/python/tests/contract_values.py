"""Returns each typed payload as the result, for systemtest/producers/values_test.go."""

import sys
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal

from fastqueue import Client


@dataclass
class Values:
    at: datetime
    instant: datetime
    whole: int
    real: float
    price: Decimal


Client().queue(sys.argv[1], payload=list[Values], result=list[Values]).work(lambda job: job.data)
