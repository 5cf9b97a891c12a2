"""Names the app, whose label would otherwise be "django"."""

from django.apps import AppConfig


class FastQueueConfig(AppConfig):
    name = "fastqueue.django"
    label = "fastqueue"
    verbose_name = "FastQueue"
