"""Tenants: customers that each own the job types under one prefix."""

from dataclasses import dataclass, field
from datetime import datetime


@dataclass(frozen=True)
class Tenant:
    """A tenant as returned by the daemon."""

    name: str
    """The tenant `acme` owns the job types `acme.*`."""
    plan: str
    suspended: bool
    erasing: bool
    """Whether its deletion has begun."""
    problem: str | None
    """What in the daemon's settings keeps it from working, such as a missing plan."""
    created_at: datetime
    token: str | None = field(repr=False)
    """`None` unless this call has created the tenant or rotated its token."""
