"""A Django project with some tasks. Tests set the database's NAME and the daemon's URL."""

from typing import Any

import django
from django.conf import settings

from jobq import Fatal

settings.configure(
    INSTALLED_APPS=["jobq.django", *(["django_tasks"] if django.VERSION < (6, 0) else [])],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "OPTIONS": {"timeout": 600}}},
    TASKS={"default": {"BACKEND": "jobq.django.backend.JobqBackend"}},
    LOGGING_CONFIG=None,
)
django.setup()

from jobq.django.tasks_api import base


@base.task(priority=5)
def add(a: int, *, b: int) -> int:
    return a + b


@base.task
async def greet(name: str) -> str:
    return f"hello {name}"


@base.task(takes_context=True)
def flaky(context: base.TaskContext, succeed_in: int) -> Any:
    if succeed_in == 0:
        raise Fatal("hopeless")
    if context.attempt < succeed_in:
        raise KeyError("not yet")
    return context.task_result.id
