"""Lets an environment variable import this package, because kombu has no entry point for transports."""

from typing import Any

from celery import _state
from celery.loaders import default
from celery.loaders.app import AppLoader


class Loader(AppLoader):
    """Registers the URL schemes in any application, if you set CELERY_LOADER=fastqueue.celery:Loader.

    It loads settings and tasks as Celery does without that variable.
    """

    def read_configuration(self, *args: Any, **options: Any) -> Any:
        # The variable also replaces the loader of "celery" without --app, which reads celeryconfig.py.
        if self.app is _state.default_app and self.app.main == "default":
            loader = default.Loader(self.app)
            settings = loader.read_configuration(*args, **options)
            self.configured = loader.configured
            return settings
        return super().read_configuration(*args, **options)
