"""Deploys shop/, an ordinary Python application, to a daemon whose limits on size are the defaults."""

import base64
import hashlib
import io
import json
import shutil
import socket
import zipfile
from pathlib import Path

import pytest

from daemon import Daemon, output
from tools import HERE, environment, execute

TOKEN = "a-token-for-the-tests"
SETTINGS = """
[server]
listen = "127.0.0.1:{port}"
tokens.ci = {{ sha256 = "{sha256}", roles = ["deploy"] }}

[jobs."*"]
timeout = "10m"
tcp = ["{database}"]
http = ["{partner}"]
enqueue = ["*"]
"""


class Shop:
    """A copy of the application, and the daemon that it is deployed to."""

    def __init__(self, dir: Path, daemon: Daemon, variables: dict):
        self.dir = dir
        self.daemon = daemon
        self.variables = variables

    def jobq(self, *arguments: str):
        return execute(self.daemon.jobq, *arguments, cwd=self.dir, env=environment() | self.variables)

    def result(self, job_type: str, payload: dict):
        return self.result_of(self.daemon.attempt(job_type, payload))

    def result_of(self, job: dict):
        assert not [line for line in self.daemon.logs(job) if line["level"] == "denial"]
        return json.loads(output(job))

    def changed_types(self) -> list[str]:
        release = json.loads(self.jobq("deploy", "--dry-run", "-o", "json").stdout)
        return [job_type["name"] for job_type in release["types"] if job_type["action"] != "keep"]


@pytest.fixture(scope="module")
def shop(jobq, servers, tmp_path_factory):
    database = servers["postgres"].removeprefix("postgres://")
    partner = servers["httpbin_plain"]
    dir = Path(shutil.copytree(HERE / "shop", tmp_path_factory.mktemp("application") / "shop"))
    grants = (dir / "jobq.toml").read_text()
    (dir / "jobq.toml").write_text(grants.replace("localhost:5432", database).replace("https://partner.example.com", partner))

    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = unused.getsockname()[1]
    daemon_dir = tmp_path_factory.mktemp("daemon")
    trusted = daemon_dir / "trusted.pem"
    trusted.write_text(servers["postgres_authority"])
    settings = SETTINGS.format(port=port, sha256=hashlib.sha256(TOKEN.encode()).hexdigest(), database=database, partner=partner)
    daemon_variables = {"JOBQ_SECRET_KEY": "1" * 64, "SSL_CERT_FILE": str(trusted)}
    variables = {
        "JOBQ_URL": f"http://127.0.0.1:{port}",
        "JOBQ_TOKEN": TOKEN,
        "DATABASE_URL": f"postgresql+pg8000://shop:correct horse battery@{database}/postgres",
    }
    with Daemon(jobq, daemon_dir, settings, environment() | daemon_variables) as daemon:
        shop = Shop(dir, daemon, variables)
        shop.jobq("deploy")
        yield shop


def test_every_handler_runs_and_stays_loaded(shop):
    assert shop.result("migrate", {}) == ["orders"]
    order = {"id": shop.result("place_order", {"customer": "Ada & Co", "cents": 1250})}
    [invoice] = shop.daemon.rows("list", "--type", "invoice")
    assert shop.result_of(shop.daemon.wait_for_field(invoice["id"], "attempts_log")) == "%PDF-"
    assert shop.result("receipt", order) == "<p>Thank you, Ada &amp; Co. You paid 12.50 to Example Shop.</p>"
    assert shop.result("notify_partner", order) == {"order": order["id"]}

    workbook = zipfile.ZipFile(io.BytesIO(base64.b64decode(shop.result("export_orders", {}))))
    assert b"<v>1250</v>" in workbook.read("xl/worksheets/sheet1.xml")
    assert "max_loaded" not in shop.daemon.output()


def test_the_build_says_what_attempts_repeat(shop):
    notes = shop.jobq("plugin", "build").stderr
    assert "reads the secret DATABASE_URL at shop/db.py:6 (which also postpones whatever sqlalchemy imports at" in notes
    assert "`reuse = true`" in notes and "native code" not in notes


def test_saving_a_handler_changes_only_its_type(shop):
    assert shop.changed_types() == []
    with open(shop.dir / "jobs/invoice.py", "a") as handler:
        handler.write("# Saved.\n")
    assert shop.changed_types() == ["invoice"]
