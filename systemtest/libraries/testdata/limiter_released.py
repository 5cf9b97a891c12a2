"""A program of version 0.6 for limiter_test.go. An operator makes its queue a member."""

from fastqueue import App

from limiter_handler import handle

assert not hasattr(App, "limiter"), "this is not the released library"
app = App("released")
app.job(handle, name="fourth")
