"""A top level that reads the clock."""

from datetime import datetime, timezone

IMPORTED_AT = datetime.now(timezone.utc)


def handle(payload, ctx):
    return IMPORTED_AT >= ctx.started_at
