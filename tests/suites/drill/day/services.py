"""The processes around an application: daemons, a proxy and a database."""

import contextlib
import glob
import json
import os
import pathlib
import secrets
import shutil
import socket
import sqlite3
import subprocess
import sys

from waiting import TIMEOUT, wait

# Debian keeps these programs out of a user's PATH.
PATH = os.pathsep.join([*glob.glob("/usr/lib/postgresql/*/bin"), "/usr/sbin", os.environ["PATH"]])


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


def is_listening(port: int) -> bool:
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


class Service:
    """A process that appends its output to a log."""

    def __init__(self, log: pathlib.Path):
        self.log = log
        self.process = None

    def spawn(self, program: str, *arguments, **options) -> None:
        command = [shutil.which(program, path=PATH) or program, *map(str, arguments)]
        with open(self.log, "a") as log:
            self.started_at = log.tell()
            self.process = subprocess.Popen(command, stdout=log, stderr=log, **options)

    def news(self) -> str:
        """Returns what the current process has logged."""
        return self.log.read_bytes()[self.started_at :].decode()

    def is_running(self) -> bool:
        return self.process.poll() is None

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(TIMEOUT)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()


class Daemon(Service):
    def __init__(self, jobq: str, home: pathlib.Path, number: int, database):
        self.name = f"daemon-{number}"
        super().__init__(home / f"{self.name}.log")
        self.jobq = jobq
        self.directory = home / self.name
        self.port = free_port()
        self.environment = os.environ | database.environment(number)
        self.environment["JOBQ_SERVER__LISTEN"] = f"127.0.0.1:{self.port}"
        self.environment["JOBQ_PLUGINS__CACHE_DIR"] = str(home / "cache")

    def start(self, settings: str, script: str) -> None:
        (self.directory / "plugins").mkdir(parents=True, exist_ok=True)
        (self.directory / "jobq.toml").write_text(settings)
        (self.directory / "plugins/script.js").write_text(script)
        self.spawn(self.jobq, "run", cwd=self.directory, env=self.environment)

    def command(self, *arguments: str) -> subprocess.CompletedProcess:
        command = [self.jobq, *arguments]
        return subprocess.run(command, cwd=self.directory, env=self.environment, capture_output=True, text=True, timeout=TIMEOUT)

    def await_ready(self) -> None:
        wait(f"{self.name} to be ready", lambda: is_listening(self.port) and self.command("health").returncode == 0)


class Nginx(Service):
    """Balances requests with nginx's defaults, which skip a daemon for 10 seconds after it has refused a connection."""

    def __init__(self, home: pathlib.Path, ports: list[int]):
        super().__init__(home / "nginx.log")
        self.directory = home / "nginx"
        self.upstreams = " ".join(f"server 127.0.0.1:{port};" for port in ports)
        self.port = free_port()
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
        self.spawn("nginx", "-e", "stderr", "-p", self.directory, "-c", "nginx.conf")
        wait("nginx to listen", lambda: is_listening(self.port))


class Postgres:
    """A server behind PgBouncer in transaction mode, which jobq shares with an application."""

    DAEMONS = 2
    DUE = "(extract(epoch FROM scheduled_at) * 1000)::bigint"

    def __init__(self, home: pathlib.Path):
        self.directory = home / "postgres"
        self.passfile = home / "pgpass"
        self.server = Service(home / "postgres.log")
        self.pooler = Service(home / "pgbouncer.log")
        self.port = free_port()
        self.pooler_port = free_port()
        self.url = f"postgres://app@127.0.0.1:{self.pooler_port}/postgres"
        self.directory.mkdir()
        self.options = {"cwd": self.directory}
        # Neither program runs as root.
        if os.getuid() == 0:
            home.chmod(0o755)
            shutil.chown(self.directory, "postgres")
            self.options["user"] = "postgres"

    def environment(self, number: int) -> dict:
        """Only the second daemon is told about the pooler."""
        return {"JOBQ_QUEUE__DATABASE": self.url + ["", "?pgbouncer=true"][number], "PGPASSFILE": str(self.passfile)}

    def start(self) -> None:
        self.server.spawn("initdb", "data", "--username=admin", "--encoding=UTF8", "--auth-host=scram-sha-256", **self.options)
        self.server.process.wait()
        self.start_server()
        self.psql("CREATE ROLE app LOGIN; CREATE SCHEMA jobq AUTHORIZATION app; CREATE TABLE public.orders (); GRANT ALL ON orders TO app")
        (self.directory / "pgbouncer.ini").write_text(
            f"[databases]\n* = host=127.0.0.1 port={self.port}\n"
            f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {self.pooler_port}\nunix_socket_dir =\n"
            "auth_type = scram-sha-256\nauth_file = users\npool_mode = transaction\n"
        )
        self.rotate_password()

    def start_server(self) -> None:
        self.server.spawn("postgres", "-D", "data", "-p", self.port, "-k", self.directory, **self.options)
        wait("PostgreSQL to start", lambda: "ready to accept connections" in self.server.news())

    def rotate_password(self) -> None:
        """Changes the password everywhere, and restarts the pooler, so that every client has to log in again."""
        password = secrets.token_hex()
        self.psql(f"ALTER ROLE app PASSWORD '{password}'")
        (self.directory / "users").write_text(f'"app" "{password}"\n')
        self.pooler.kill()
        self.pooler.spawn("pgbouncer", "pgbouncer.ini", **self.options)
        wait("PgBouncer to listen", lambda: is_listening(self.pooler_port))
        self.passfile.touch(0o600)
        self.passfile.write_text(f"*:*:*:app:{password}\n")

    def restart(self) -> None:
        self.stop_server()
        self.start_server()

    def stop_server(self) -> None:
        command = [shutil.which("pg_ctl", path=PATH), "stop", "--pgdata=data", "--mode=fast"]
        subprocess.run(command, capture_output=True, **self.options)

    def application_works(self) -> bool:
        """Returns whether an application finds its table in the pooler's sessions."""
        command = ["psql", "--no-psqlrc", self.url, "--command=SELECT FROM orders"]
        environment = os.environ | {"PGPASSFILE": str(self.passfile)}
        return all(subprocess.run(command, env=environment, capture_output=True).returncode == 0 for _ in range(20))

    def psql(self, sql: str) -> str:
        server = [f"--host={self.directory}", f"--port={self.port}", "--username=admin", "postgres"]
        return subprocess.check_output(["psql", "--no-psqlrc", "-qAt", *server, f"--command={sql}"], text=True)

    def query(self, sql: str) -> list:
        """Returns the only column of a query."""
        return json.loads(self.psql(f"SET search_path = jobq; SELECT to_json(ARRAY({sql}))"))

    def kill(self) -> None:
        self.pooler.kill()
        self.stop_server()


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
