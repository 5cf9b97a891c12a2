"""The owner of the limiter in limiter_test.go, with two job types."""

import json
import os

from fastqueue import App

from limiter_handler import handle

app = App("python")
api = app.limiter("api", **json.loads(os.environ["LIMITS"]))
app.job(handle, name="first", limited_by=api)
app.job(handle, name="second", limited_by=api)
