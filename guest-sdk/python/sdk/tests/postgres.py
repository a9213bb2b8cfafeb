"""A PostgreSQL server for the tests."""

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from .support.postgres import Postgres


@contextmanager
def postgres() -> Iterator[str]:
    """Yields the URL of a new server's superuser."""
    with tempfile.TemporaryDirectory(prefix="jobq-client-") as directory:
        with Postgres(Path(directory), initdb=["--no-sync", "--no-locale"], fsync="off") as server:
            yield server.url
