"""A PostgreSQL server that accepts only TLS connections with a SCRAM password."""

import glob
import os
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path

import trustme

# The server runs until the script's input ends, so that it stops however this process does.
RUN = """
initdb -D data -E UTF8 --locale=C.UTF-8 -U shop --pwfile=password -A scram-sha-256 --no-sync >>log || exit
echo 'hostssl all all 127.0.0.1/32 scram-sha-256' >data/pg_hba.conf
pg_ctl start -D data -l log -o "-p $1 -h 127.0.0.1 -k '' -c ssl=on -c ssl_cert_file=../pem -c ssl_key_file=../pem" >>log || exit
echo ready
read -r _
pg_ctl stop -D data -m immediate >/dev/null
rm -r "$PWD"
"""


def start(authority: trustme.CA) -> tuple[subprocess.Popen, int]:
    """Returns the process, which the caller must keep, and the port."""
    dir = Path(tempfile.mkdtemp(prefix="jobq-postgres-"))
    (dir / "password").write_text("correct horse battery")
    authority.issue_cert("localhost").private_key_and_cert_chain_pem.write_to_path(dir / "pem")
    (dir / "pem").chmod(0o600)

    # PostgreSQL refuses to run as root.
    user = "postgres" if os.geteuid() == 0 else None
    if user:
        for path in [dir, *dir.iterdir()]:
            shutil.chown(path, user)

    port = free_port()
    env = {"PATH": os.pathsep.join([*glob.glob("/usr/lib/postgresql/*/bin"), os.environ["PATH"]])}
    command = ["sh", "-c", RUN, "sh", str(port)]
    process = subprocess.Popen(command, cwd=dir, env=env, user=user, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    if process.stdout.readline() != b"ready\n":
        raise RuntimeError(f"PostgreSQL didn't start; check that it is installed, and read {dir}/log")
    return process, port


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]
