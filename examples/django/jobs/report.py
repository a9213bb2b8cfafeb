"""pandas has native code, so jobq.toml makes this handler external. It can therefore use the models too."""

import os

import django
import pandas

from shop.queue import Report

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "shop.settings")
django.setup()

from shop.models import Order  # noqa: E402


def handle(report: Report) -> dict[str, int]:
    """Returns the cents that each of the best customers has spent."""
    orders = pandas.DataFrame(Order.objects.values("customer", "cents"), columns=["customer", "cents"])
    return orders.groupby("customer")["cents"].sum().astype(int).nlargest(report.customers).to_dict()
