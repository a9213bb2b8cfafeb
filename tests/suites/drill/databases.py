"""Direct access to a queue's database, as an application has it."""

import contextlib
import json
import os
import pathlib
import sqlite3
import subprocess
import time
import urllib.parse

from waiting import TIMEOUT


class Sqlite:
    due = "scheduled_at"

    def __init__(self, home: pathlib.Path):
        self.url = str(home / "jobq.db")

    def connect(self):
        return contextlib.closing(sqlite3.connect(self.url, timeout=TIMEOUT, isolation_level=None))

    def query(self, sql: str) -> list:
        with self.connect() as connection:
            return connection.execute(sql).fetchall()

    def hold(self, sql: str, share: float, end: str) -> None:
        """Runs `sql` in a transaction that stays open for a while. That blocks all writers, so it is mostly brief."""
        with self.connect() as connection:
            connection.executescript(f"BEGIN IMMEDIATE; {sql}")
            time.sleep(3 * share**30)
            connection.execute(end)

    def size(self) -> int:
        """Returns the size of the file in bytes, without the write-ahead log."""
        return os.path.getsize(self.url)

    def disturb(self, _function: str) -> int:
        return 0


class Postgres:
    due = "(extract(epoch FROM scheduled_at) * 1000)::bigint"

    def __init__(self, url: str):
        self.url = url

    def address(self) -> tuple:
        """Returns the host and port on which the server accepts TCP connections."""
        return self.query("SELECT coalesce(host(inet_server_addr()), '127.0.0.1') AS host, current_setting('port')::int AS port")[0]

    def url_through(self, port: int) -> str:
        """Returns the URL that reaches the database through a proxy on this host."""
        url = urllib.parse.urlsplit(self.url)
        user, at, _ = url.netloc.rpartition("@")
        options = [option for option in url.query.split("&") if not option.startswith(("host=", "port="))]
        return url._replace(netloc=f"{user}{at}127.0.0.1:{port}", query="&".join(options)).geturl()

    def psql(self, sql: str) -> str:
        command = ["psql", "--no-psqlrc", "--no-align", "--tuples-only", "--quiet", "--set=ON_ERROR_STOP=1", self.url]
        done = subprocess.run(command, input=f"SET search_path = jobq; {sql}", capture_output=True, text=True, timeout=TIMEOUT)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def query(self, sql: str) -> list:
        rows = json.loads(self.psql(f"SELECT coalesce(json_agg(found), '[]') FROM ({sql}) AS found"))
        return [tuple(row.values()) for row in rows]

    def hold(self, sql: str, share: float, end: str) -> None:
        """Runs `sql` in a transaction that stays open for a while, with a running job locked."""
        lock = "SELECT FROM jobs WHERE status = 'running' LIMIT 1 FOR UPDATE SKIP LOCKED"
        self.psql(f"BEGIN; {sql}; {lock}; SELECT pg_sleep({5 * share**3:.3f}); {end}")

    def size(self) -> int:
        """Returns the size of the database in bytes, without the commit marks, which level off only after an hour."""
        return int(self.psql("SELECT pg_database_size(current_database()) - pg_total_relation_size('jobs__commits')"))

    def disturb(self, function: str) -> int:
        """Calls `function` on one of the daemons' sessions, preferably one that is at work."""
        victim = "SELECT pid FROM pg_stat_activity WHERE application_name = 'jobq' ORDER BY state = 'idle', random() LIMIT 1"
        return len(self.query(f"SELECT {function}(pid) FROM ({victim}) AS victim"))
