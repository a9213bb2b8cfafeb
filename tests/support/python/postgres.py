"""A PostgreSQL server."""

import os
import shutil
import signal
import subprocess
from collections.abc import Sequence
from pathlib import Path

from .ports import free_port
from .process import Process

# PostgreSQL and PgBouncer refuse to run as root.
USER = "nobody" if os.geteuid() == 0 else None


class Postgres(Process):
    """A new cluster in `directory`, which the server must be able to reach. A restart keeps its data and its port.

    By default it trusts every client, and listens on 127.0.0.1 and on a socket in `directory`. `initdb` has more
    options for that program, and `settings` are those of postgresql.conf.
    """

    # A fast shutdown, which doesn't wait for the clients.
    STOP_SIGNAL = signal.SIGINT

    def __init__(
        self,
        directory: Path,
        superuser: str = "postgres",
        initdb: Sequence[str] = (),
        port: int | None = None,
        **settings: object,
    ) -> None:
        self.port = port or free_port()
        self.url = f"postgresql://{superuser}@127.0.0.1:{self.port}/postgres"
        settings = {"listen_addresses": "127.0.0.1", "unix_socket_directories": directory, **settings}
        self._address = [f"--host={settings['unix_socket_directories']}", f"--port={self.port}"]

        hand_over(directory)
        create = [program("initdb"), "data", f"--username={superuser}", "--encoding=UTF8", "--auth=trust", *initdb]
        subprocess.run(create, cwd=directory, user=USER, check=True, stdout=subprocess.DEVNULL)

        options = [f"--{name}={value}" for name, value in settings.items()]
        serve = [program("postgres"), "-D", "data", f"--port={self.port}", *options]
        super().__init__(serve, directory, directory / "postgres.log", user=USER)

    def is_ready(self) -> bool:
        return subprocess.run([program("pg_isready"), "--quiet", *self._address]).returncode == 0


def hand_over(directory: Path) -> None:
    """Gives a directory and its entries to the user that runs the server."""
    if USER:
        for path in [directory, *directory.iterdir()]:
            shutil.chown(path, USER)


def program(name: str) -> str:
    """Returns the path of one of PostgreSQL's programs. Debian keeps them out of the `PATH`."""
    versions = sorted(Path("/usr/lib/postgresql").glob("*/bin"), key=lambda path: -float(path.parent.name))
    found = shutil.which(name, path=os.pathsep.join([*map(str, versions), os.environ["PATH"]]))
    if not found:
        raise FileNotFoundError(f"cannot find `{name}`; install PostgreSQL's server")
    return found
