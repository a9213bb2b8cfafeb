"""A MariaDB server with an empty database `shop`. It requires a password, and offers TLS."""

import contextlib
import getpass
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import trustme
from support.ports import free_port
from support.process import Process

ACCOUNTS = """
CREATE DATABASE shop;
CREATE USER shop IDENTIFIED BY 'correct horse battery';
GRANT ALL ON shop.* TO shop;
"""


class MariaDb(Process):
    def is_ready(self) -> bool:
        return "ready for connections" in self.output()


@contextlib.contextmanager
def serve(authority: trustme.CA) -> Iterator[int]:
    """Yields the port."""
    with tempfile.TemporaryDirectory(prefix="jobq-mariadb-") as name:
        directory = Path(name)
        (directory / "accounts.sql").write_text(ACCOUNTS)
        pem = directory / "pem"
        authority.issue_cert("localhost", "127.0.0.1").private_key_and_cert_chain_pem.write_to_path(pem)

        common = ["--no-defaults", f"--datadir={directory}/data", f"--user={getpass.getuser()}"]
        # A server that starts deletes every temporary table in its `tmpdir`, even those of other servers.
        common += ["--innodb-log-file-size=4M", f"--tmpdir={directory}"]
        install = [program("mariadb-install-db"), *common, "--skip-test-db"]
        subprocess.run(install, check=True, stdout=subprocess.DEVNULL)

        port = free_port()
        options = ["--bind-address=127.0.0.1", f"--port={port}", f"--socket={directory}/socket", "--skip-name-resolve"]
        options += [f"--init-file={directory}/accounts.sql", f"--ssl-cert={pem}", f"--ssl-key={pem}"]
        with MariaDb([program("mariadbd"), *common, *options], directory, directory / "mariadb.log"):
            yield port


def program(name: str) -> str:
    """Returns the path of one of MariaDB's programs. Debian keeps the server out of a user's `PATH`."""
    found = shutil.which(name, path=os.pathsep.join([os.environ["PATH"], "/usr/sbin"]))
    if not found:
        raise FileNotFoundError(f"cannot find `{name}`; install MariaDB's server")
    return found
