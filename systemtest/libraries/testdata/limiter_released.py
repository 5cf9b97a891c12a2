"""A program of the latest release for limiter_test.go. An operator makes its queue a member."""

import os

import fastqueue
from fastqueue import App

from limiter_handler import handle

assert fastqueue.__file__.startswith(os.environ["PYTHONPATH"]), "this is not the released library"
app = App("released")
app.job(handle, name="fourth")
