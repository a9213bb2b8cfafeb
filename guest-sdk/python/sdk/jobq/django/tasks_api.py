"""The tasks API in use: django-tasks if it is an installed app, and otherwise `django.tasks` of Django 6."""

from typing import TYPE_CHECKING

import django
from django.conf import settings

if TYPE_CHECKING or django.VERSION < (6, 0) or "django_tasks" in settings.INSTALLED_APPS:
    from django_tasks import base, exceptions, signals, task_backends
    from django_tasks.backends.base import BaseTaskBackend
else:
    from django.tasks import base, exceptions, signals, task_backends
    from django.tasks.backends.base import BaseTaskBackend

__all__ = ["BaseTaskBackend", "base", "exceptions", "signals", "task_backends"]
