"""Runs in the sandbox, which is the default."""

from dataclasses import dataclass


@dataclass
class Invoice:
    customer: str
    cents: int


def handle(invoice: Invoice) -> str:
    return f"{invoice.customer} owes {invoice.cents / 100:.2f}"
