"""Deploys a project to a daemon behind nginx, and recovers from a bad release with the manual's commands."""

import hashlib
import json
import re
import shlex
import shutil
import socket
import tempfile
from pathlib import Path

import pytest

import sdk
from application import Application
from project import NPM
from support.ports import free_port
from support.process import Process
from tools import REPO, environment, execute

GUESTS = REPO / "tests/support/guests"
TOKEN = "a-token-for-the-tests"
DAEMON = """
[server]
listen = "127.0.0.1:{port}"
tokens.ana = {{ sha256 = "{sha256}", roles = ["deploy", "read", "enqueue", "operate", "work"] }}

[jobs."*"]
"""
PROJECT = """
[server]
listen = "off"

[defaults]
max_attempts = 1

[jobs.greet]
env = { GREETING = "${GREETING}" }

[jobs.report]
handler = "external"
rate = "100/1s"
env = { GREETING = "${GREETING}" }
"""
GREET = "export const handle = () => process.env.GREETING"
# The guest `echo` returns this, and the guest `answers` fails with its message.
ORDER = '{"do": "fatal", "message": "the new rounding is wrong"}'


def documented(page: str, heading: str, language: str) -> list[str]:
    section = (REPO / "docs/guides" / page).read_text().split(f"## {heading}\n")[1].split("\n## ")[0]
    return re.findall(rf"```{language}\n(.*?)```", section, re.DOTALL)


class Nginx(Process):
    def __init__(self, directory: Path, daemon_port: int):
        self.port = free_port()
        [location] = documented("dashboard.md", "Behind nginx", "nginx")
        paths = " ".join(f"{name}_temp_path {name};" for name in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
        server = f"server {{ listen 127.0.0.1:{self.port}; {location.replace('7440', str(daemon_port))} }}"
        (directory / "nginx.conf").write_text(f"daemon off; pid pid; events {{}} http {{ access_log off; {paths} {server} }}")
        # Started as root, nginx runs its workers as another user.
        directory.chmod(0o755)
        nginx = shutil.which("nginx") or "/usr/sbin/nginx"
        super().__init__([nginx, "-p", directory, "-c", "nginx.conf", "-e", "stderr"], directory, directory / "log")

    def is_ready(self) -> bool:
        with socket.socket() as client:
            return client.connect_ex(("127.0.0.1", self.port)) == 0


@pytest.fixture
def url(new_daemon):
    port = free_port()
    settings = DAEMON.format(port=port, sha256=hashlib.sha256(TOKEN.encode()).hexdigest())
    with new_daemon(settings), tempfile.TemporaryDirectory() as directory, Nginx(Path(directory), port) as nginx:
        yield f"http://127.0.0.1:{nginx.port}/jobq"


def test_a_bad_release_is_found_and_undone_over_http(jobq, url, tmp_path):
    app = Application(jobq, NPM, tmp_path)
    sdk.link_for_node(app.dir)
    app.write({"jobq.toml": PROJECT, "jobs/greet.js": GREET, "jobs/report.js": GREET, ".env": "GREETING=development"})
    app.write({"production.env": f"JOBQ_URL={url}\nJOBQ_TOKEN={TOKEN}\nGREETING=production"})
    app.build()
    shutil.copy(GUESTS / "echo.wasm", app.dir / "plugins/invoice.wasm")
    app.execute(jobq, "enqueue", "invoice")
    local_queue = (app.dir / "jobq.db").read_bytes()

    def remote(*arguments: str, check=True) -> str:
        return execute(jobq, *arguments, "--env-file", "production.env", cwd=app.dir, check=check).stdout

    def result(job_type: str):
        return json.loads(remote("enqueue", job_type, ORDER, "--wait=3m"))

    remote("deploy")
    worker = [app.dir / "node_modules/jobq-sdk/src/command/main.js", "worker", "--env-file", "production.env"]
    with Process(["node", *worker], app.dir, app.dir / ".worker.log", environment()):
        assert [result("greet"), result("report"), result("invoice")] == ["production", "production", json.loads(ORDER)]

    shutil.copy(GUESTS / "answers.wasm", app.dir / "plugins/invoice.wasm")
    app.write({"jobs/greet.js": "export const handle = () => 'wrong'"})
    remote("deploy")
    job = json.loads(remote("enqueue", "invoice", ORDER, "--wait=3m", "-o", "json", check=False))
    assert (job["status"], result("greet")) == ("dead", "wrong")

    find, recover = documented("upgrades.md", "Recover from a bad release", "sh")
    found = "".join(remote(*shlex.split(line, comments=True)[1:]) for line in find.splitlines())
    assert "the new rounding is wrong" in found and "change invoice: code" in found, found
    for line in recover.splitlines():
        remote(*shlex.split(line, comments=True)[1:])
    assert [json.loads(remote("wait", job["id"], "--timeout", "3m")), result("greet")] == [json.loads(ORDER), "production"]
    assert (app.dir / "jobq.db").read_bytes() == local_queue
