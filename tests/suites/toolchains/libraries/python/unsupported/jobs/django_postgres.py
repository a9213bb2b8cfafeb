"""Queries PostgreSQL through Django's own backend."""

import django
from django.conf import settings

settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "shop"}},
    INSTALLED_APPS=["shop"],
)
django.setup()

from shop.models import Order


def handle(payload):
    return Order.objects.count()
