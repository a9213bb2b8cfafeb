"""A temporary Redis server that syncs its append-only file before each reply."""

import contextlib
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from harness.processes import background, run, wait_until_ready


class Redis(NamedTuple):
    pid: int
    # The variables for its clients.
    environment: dict[str, str]


@contextlib.contextmanager
def serve(directory: Path) -> Iterator[Redis]:
    # The path of a Unix socket must be short.
    with tempfile.TemporaryDirectory(dir="/tmp") as sockets:
        socket = f"{sockets}/redis"
        options = ["--port", 0, "--unixsocket", socket, "--save", "", "--appendonly", "yes", "--appendfsync", "always"]
        with background("redis-server", *options, cwd=directory) as server:
            wait_until_ready(server, "redis-cli", "-s", socket, "-e", "ping")
            yield Redis(server.pid, {"REDIS_SOCKET": socket})


def version() -> str:
    return "Redis " + run("redis-server", "--version").split(" v=")[1].split()[0]
