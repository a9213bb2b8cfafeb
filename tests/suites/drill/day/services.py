"""The processes around an application: daemons, a proxy and a database."""

import contextlib
import json
import os
import pathlib
import secrets
import shutil
import socket
import sqlite3
import subprocess
import sys

from support import daemon, postgres
from support.ports import free_port
from support.process import Process
from waiting import TIMEOUT


def system_program(name: str) -> str:
    """Debian keeps these programs out of a user's PATH."""
    return shutil.which(name, path=f"/usr/sbin:{os.environ['PATH']}") or name


class Server(Process):
    """A process that is ready once it listens on `port`."""

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.port = free_port()

    def is_ready(self) -> bool:
        with socket.socket() as client:
            return client.connect_ex(("127.0.0.1", self.port)) == 0


class Daemon(daemon.Daemon):
    def __init__(self, jobq: str, home: pathlib.Path, number: int, database):
        self.name = f"daemon-{number}"
        environment = database.environment(number) | {"JOBQ_PLUGINS__CACHE_DIR": str(home / "cache")}
        super().__init__(jobq, home / self.name, environment, free_port(), home / f"{self.name}.log")

    def release(self, settings: str, script: str) -> None:
        """Starts the daemon with these files."""
        (self.directory / "plugins").mkdir(parents=True, exist_ok=True)
        (self.directory / "jobq.toml").write_text(settings)
        (self.directory / "plugins/script.js").write_text(script)
        self.start()


class Nginx(Server):
    """Balances requests with nginx's defaults, which skip a daemon for 10 seconds after it has refused a connection."""

    def __init__(self, home: pathlib.Path, ports: list[int]):
        directory = home / "nginx"
        super().__init__([system_program("nginx"), "-e", "stderr", "-p", directory, "-c", "nginx.conf"], directory, home / "nginx.log")
        self.upstreams = " ".join(f"server 127.0.0.1:{port};" for port in ports)
        self.url = f"http://127.0.0.1:{self.port}"

    def start(self) -> None:
        self.directory.mkdir()
        paths = " ".join(f"{kind}_temp_path {kind};" for kind in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
        (self.directory / "nginx.conf").write_text(f"""
            daemon off; master_process off; user root root; pid nginx.pid; error_log stderr;
            events {{}}
            http {{
                access_log off; {paths}
                upstream jobq {{ {self.upstreams} }}
                server {{
                    listen 127.0.0.1:{self.port};
                    location / {{ proxy_pass http://jobq; proxy_http_version 1.1; proxy_set_header Host $http_host; }}
                }}
            }}""")
        super().start()


class Postgres:
    """A server behind PgBouncer in transaction mode, which jobq shares with an application."""

    DAEMONS = 2
    DUE = "(extract(epoch FROM scheduled_at) * 1000)::bigint"

    def __init__(self, home: pathlib.Path):
        self.directory = home / "postgres"
        self.passfile = home / "pgpass"
        self.directory.mkdir()
        # The server runs as another user.
        home.chmod(0o755)
        self.server = postgres.Postgres(self.directory, "admin", initdb=["--auth-host=scram-sha-256"])
        self.pooler = Server([system_program("pgbouncer"), "pgbouncer.ini"], self.directory, home / "pgbouncer.log", user=postgres.USER)
        self.url = f"postgres://app@127.0.0.1:{self.pooler.port}/postgres"

    def environment(self, number: int) -> dict:
        """Only the second daemon is told about the pooler."""
        return {"JOBQ_QUEUE__DATABASE": self.url + ["", "?pgbouncer=true"][number], "PGPASSFILE": str(self.passfile)}

    def start(self) -> None:
        self.server.start()
        self.psql("CREATE ROLE app LOGIN; CREATE SCHEMA jobq AUTHORIZATION app; CREATE TABLE public.orders (); GRANT ALL ON orders TO app")
        (self.directory / "pgbouncer.ini").write_text(
            f"[databases]\n* = host=127.0.0.1 port={self.server.port}\n"
            f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {self.pooler.port}\nunix_socket_dir =\n"
            "auth_type = scram-sha-256\nauth_file = users\npool_mode = transaction\n"
        )
        self.rotate_password()

    def rotate_password(self) -> None:
        """Changes the password everywhere, and restarts the pooler, so that every client has to log in again."""
        password = secrets.token_hex()
        self.psql(f"ALTER ROLE app PASSWORD '{password}'")
        (self.directory / "users").write_text(f'"app" "{password}"\n')
        self.pooler.kill()
        self.pooler.start()
        self.passfile.touch(0o600)
        self.passfile.write_text(f"*:*:*:app:{password}\n")

    def restart(self) -> None:
        self.server.stop()
        self.server.start()

    def application_works(self) -> bool:
        """Returns whether an application finds its table in the pooler's sessions."""
        command = ["psql", "--no-psqlrc", self.url, "--command=SELECT FROM orders"]
        environment = os.environ | {"PGPASSFILE": str(self.passfile)}
        return all(subprocess.run(command, env=environment, capture_output=True).returncode == 0 for _ in range(20))

    def psql(self, sql: str) -> str:
        server = [f"--host={self.directory}", f"--port={self.server.port}", "--username=admin", "postgres"]
        return subprocess.check_output(["psql", "--no-psqlrc", "-qAt", *server, f"--command={sql}"], text=True)

    def query(self, sql: str) -> list:
        """Returns the only column of a query."""
        return json.loads(self.psql(f"SET search_path = jobq; SELECT to_json(ARRAY({sql}))"))

    def kill(self) -> None:
        self.pooler.kill()
        self.server.stop()


class Sqlite:
    """A database on a volume of 32 MiB."""

    DAEMONS = 1
    DUE = "scheduled_at"

    @staticmethod
    def enter_namespace() -> None:
        """Starts this program again in a namespace in which it may mount the volume."""
        if "IN_NAMESPACE" not in os.environ:
            os.environ["IN_NAMESPACE"] = "1"
            os.execvp("unshare", ["unshare", "--user", "--map-root-user", "--mount", sys.executable, "-B", *sys.argv])

    def __init__(self, home: pathlib.Path):
        self.volume = home / "volume"
        self.file = self.volume / "jobq.db"

    def environment(self, _number: int) -> dict:
        return {"JOBQ_QUEUE__DATABASE": str(self.file)}

    def start(self) -> None:
        self.volume.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=32m", "tmpfs", self.volume], check=True)

    def query(self, sql: str) -> list:
        """Returns the only column of a query."""
        with contextlib.closing(sqlite3.connect(self.file, timeout=TIMEOUT)) as connection:
            return [value for (value,) in connection.execute(sql)]

    def kill(self) -> None:
        subprocess.run(["umount", "--lazy", self.volume])
