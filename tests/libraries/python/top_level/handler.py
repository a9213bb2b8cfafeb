"""A top level that would be wrong if it ran during the build."""

import os
from datetime import datetime, timezone
from pathlib import Path

OPTIONAL = os.environ.get("GREETING", "")
REQUIRED = os.environ["GREETING"]
IMPORTED_AT = datetime.now(timezone.utc)
HAS_GRANT = Path("/data").is_dir()


def handle(payload, ctx):
    return [OPTIONAL, REQUIRED, IMPORTED_AT >= ctx.started_at, HAS_GRANT, sorted(os.environ)]
