"""A Redis server without persistence."""

import subprocess

from support.ports import free_port

# The server runs until the script's input ends, so that it stops however this process does.
RUN = """
command -v redis-server || exit
redis-server --bind 127.0.0.1 --port "$1" --save "" &
read -r _
kill $!
"""


def start() -> tuple[subprocess.Popen, int]:
    """Returns the process, which the caller must keep, and the port."""
    port = free_port()
    process = subprocess.Popen(["sh", "-c", RUN, "sh", str(port)], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    if not any(b"Ready to accept connections" in line for line in process.stdout):
        raise RuntimeError("Redis didn't start; check that it is installed")
    return process, port
