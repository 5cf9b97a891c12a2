"""A backend for the Tasks framework of Django 6. The app adds the command "manage.py fastqueue_worker".

INSTALLED_APPS += ["fastqueue.django"]
TASKS = {"default": {"BACKEND": "fastqueue.django.Backend"}}
"""

from ._backend import Backend

__all__ = ["Backend"]
