"""Keeps the jobs of a Django test in its test databases."""

import sys
from contextlib import suppress


def is_testing() -> bool:
    """Django's own runner and pytest-django both set this state up."""
    return hasattr(getattr(sys.modules.get("django.test.utils"), "_TestState", None), "saved_data")


def database_names() -> dict[str, str]:
    """The runner changes them only in memory, so a child process would use the real databases."""
    databases = sys.modules["django.db"].connections.all() if is_testing() else ()
    return {one.alias: one.settings_dict["NAME"] for one in databases}


def use_databases(names: dict[str, str]) -> None:
    from django.core.exceptions import ImproperlyConfigured
    from django.db import connections

    with suppress(ImproperlyConfigured):  # without settings, the process reaches no database
        for one in connections.all():
            one.close()
            if one.settings_dict["OPTIONS"].get("pool"):
                one.close_pool()
            one.settings_dict["NAME"] = names.get(one.alias, "")
