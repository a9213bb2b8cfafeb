"""A PostgreSQL server for the tests."""

import glob
import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from .daemon import reserve_port, wait_until


@contextmanager
def postgres() -> Iterator[str]:
    """Yields the URL of a new server's superuser."""
    initdb = shutil.which("initdb") or max(glob.glob("/usr/lib/postgresql/*/bin/initdb"), default=None)
    assert initdb, "these tests need PostgreSQL's initdb"
    programs = Path(initdb).resolve().parent
    # PostgreSQL refuses to run as root.
    user = "nobody" if os.geteuid() == 0 else None
    with tempfile.TemporaryDirectory(prefix="jobq-client-") as data, reserve_port() as reservation:
        port = str(reservation.getsockname()[1])
        if user:
            shutil.chown(data, user)
        arguments = ["--no-sync", "--auth=trust", "--username=postgres", "--encoding=UTF8", "--no-locale", data]
        subprocess.run([initdb, *arguments], user=user, cwd=data, check=True, stdout=subprocess.DEVNULL)
        command = [str(programs / "postgres"), "-D", data, "-h", "127.0.0.1", "-p", port, "-k", "", "-F"]
        with subprocess.Popen(command, user=user, cwd=data, stderr=subprocess.DEVNULL) as server:

            def is_ready() -> bool:
                assert server.poll() is None, "PostgreSQL has ended"
                return subprocess.call([programs / "pg_isready", "-q", "-h", "127.0.0.1", "-p", port]) == 0

            try:
                wait_until("PostgreSQL is ready", is_ready)
                yield f"postgresql://postgres@127.0.0.1:{port}/postgres"
            finally:
                server.send_signal(signal.SIGINT)
