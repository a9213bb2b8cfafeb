"""A blocking handler."""

from dataclasses import dataclass
from decimal import Decimal

from jobq import Context


@dataclass
class Order:
    number: int


@dataclass
class Receipt:
    number: int
    total: Decimal


def handle(order: Order, ctx: Context) -> Receipt:
    return Receipt(order.number, Decimal("12.50"))
