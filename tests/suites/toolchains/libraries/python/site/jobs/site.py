"""A Django application whose handler shares its settings and models."""

import os
import time
from datetime import UTC, date, datetime

import django

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "shop.settings")
django.setup()

from django.db import connection
from django.db.models import Sum
from django.template import engines
from shop.models import Order

# It is still 31 December in UTC.
NEW_YEAR = datetime(2026, 12, 31, 16, tzinfo=UTC).timestamp()


def handle(payload, ctx):
    return globals()[payload["check"]]()


def time_zone():
    offset = round((datetime.now() - datetime.now(UTC).replace(tzinfo=None)).total_seconds())
    return [date.fromtimestamp(NEW_YEAR), time.tzname, offset]


def orm_and_templates():
    with connection.schema_editor() as editor:
        editor.create_model(Order)
    for total in ("19.90", "0.10"):
        Order.objects.create(total=total, placed_at=datetime.fromtimestamp(NEW_YEAR))
    context = Order.objects.filter(placed_at__year=2027).aggregate(sum=Sum("total")) | {"order": Order.objects.first()}
    with connection.schema_editor() as editor:
        editor.delete_model(Order)
    return engines["django"].from_string('{{ sum|floatformat:2 }} {{ order.placed_at|date:"r" }}').render(context)
