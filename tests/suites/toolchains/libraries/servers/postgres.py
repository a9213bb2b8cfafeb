"""A PostgreSQL server that accepts only TLS connections with a SCRAM password."""

import contextlib
import tempfile
from collections.abc import Iterator
from pathlib import Path

import trustme
from support.postgres import Postgres


@contextlib.contextmanager
def serve(authority: trustme.CA) -> Iterator[int]:
    """Yields the port."""
    with tempfile.TemporaryDirectory(prefix="jobq-postgres-") as name:
        directory = Path(name)
        (directory / "password").write_text("correct horse battery")
        (directory / "hba").write_text("hostssl all all 127.0.0.1/32 scram-sha-256\n")
        pem = directory / "pem"
        authority.issue_cert("localhost").private_key_and_cert_chain_pem.write_to_path(pem)
        pem.chmod(0o600)

        initdb = ["--locale=C.UTF-8", "--pwfile=password", "--no-sync"]
        settings = {"hba_file": directory / "hba", "ssl": "on", "ssl_cert_file": pem, "ssl_key_file": pem}
        with Postgres(directory, "shop", initdb, **settings) as server:
            yield server.port
