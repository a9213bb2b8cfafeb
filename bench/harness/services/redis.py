"""A temporary Redis server that syncs its append-only file before each reply."""

import contextlib
import tempfile
from pathlib import Path

from harness.processes import background, run, wait_until_ready


@contextlib.contextmanager
def serve(directory: Path):
    """Yields the environment for its clients."""
    # The path of a Unix socket must be short.
    with tempfile.TemporaryDirectory(dir="/tmp") as sockets:
        socket = f"{sockets}/redis"
        options = ["--port", 0, "--unixsocket", socket, "--save", "", "--appendonly", "yes", "--appendfsync", "always"]
        with background("redis-server", *options, cwd=directory) as server:
            wait_until_ready(server, "redis-cli", "-s", socket, "-e", "ping")
            yield {"REDIS_SOCKET": socket}


def version() -> str:
    return "Redis " + run("redis-server", "--version").split(" v=")[1].split()[0]
