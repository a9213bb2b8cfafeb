"""Deploys applications with real dependencies to a daemon in another directory, over TLS."""

import hashlib
import json
import socket
import ssl
from pathlib import Path

import pytest

from application import Application
from daemon import output
from project import NPM, PYPI
from tools import environment, execute

SYSTEM_CERTIFICATES = ssl.get_default_verify_paths().cafile
TOKEN = "a-token-for-the-tests"
SETTINGS = """
[server]
listen = "127.0.0.1:{port}"
tls = {{ cert = "{dir}/cert.pem", key = "{dir}/key.pem" }}
tokens.ci = {{ sha256 = "{sha256}", roles = ["deploy"] }}

[jobs."*"]
"""
PRICE = """
import {{ z }} from 'zod'
const Order = z.object({{ items: z.coerce.number() }})
export const handle = (order: unknown) => Order.parse(order).items * {}
"""
GREETING = """
import jinja2
def handle(payload, ctx):
    return jinja2.Template("Hello, {{ name | title }}").render(payload)
"""


class Remote:
    """A running daemon, and the variables that `jobq deploy` needs to reach it."""

    def __init__(self, daemon, variables: dict):
        self.daemon = daemon
        self.variables = variables

    def jobq(self, *arguments, cwd, **variables):
        env = environment() | self.variables | variables
        return execute(self.daemon.jobq, *arguments, cwd=cwd, env=env, check=False)

    def result(self, job_type: str, payload: dict):
        return json.loads(output(self.daemon.attempt(job_type, payload)))


@pytest.fixture(scope="module")
def remote(new_daemon, tmp_path_factory):
    dir = tmp_path_factory.mktemp("tls")
    request = "req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj /CN=jobq"
    extensions = "-addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
    execute("openssl", *request.split(), *extensions.split(), cwd=dir)
    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = unused.getsockname()[1]

    # Installing packages needs the machine's own certificates.
    trusted = dir / "trusted.pem"
    trusted.write_text(Path(SYSTEM_CERTIFICATES).read_text() + (dir / "cert.pem").read_text())
    variables = {"JOBQ_URL": f"https://127.0.0.1:{port}", "JOBQ_TOKEN": TOKEN}
    with new_daemon(SETTINGS.format(port=port, dir=dir, sha256=hashlib.sha256(TOKEN.encode()).hexdigest())) as daemon:
        yield Remote(daemon, variables | {"SSL_CERT_FILE": str(trusted)})


@pytest.mark.parametrize(
    "arguments",
    [["deploy"], ["deploy", "jobs/price.ts"], ["deploy", "plugins/price.js"]],
    ids=["project", "source", "bundle"],
)
def test_an_edited_handler_is_bundled_again(jobq, remote, tmp_path, arguments):
    app = Application(jobq, NPM, tmp_path)
    app.execute("npm", "install", "zod@4")
    app.write({"jobs/price.ts": PRICE.format(1)})
    app.build()

    rate = len(" ".join(arguments))
    app.write({"jobs/price.ts": PRICE.format(rate)})
    deployed = remote.jobq(*arguments, cwd=app.dir)
    assert deployed.returncode == 0 and "warning" not in deployed.stderr, deployed
    assert remote.result("price", {"items": "2"}) == 2 * rate


def test_the_application_beside_the_settings_file_is_bundled(jobq, remote, tmp_path):
    app = Application(jobq, PYPI, tmp_path / "shop")
    app.write({"pyproject.toml": f'{PYPI.empty_manifest}requires-python = ">=3.11"\ndependencies = ["jinja2"]\n'})
    app.write({"jobs/greet.py": GREETING})
    deployed = remote.jobq("--config", "shop/jobq.toml", "deploy", cwd=tmp_path)
    assert deployed.returncode == 0, deployed
    assert remote.result("greet", {"name": "ada"}) == "Hello, Ada"


@pytest.mark.parametrize(
    "registry, file, source",
    [(NPM, "tasks/rate.js", "export const handle = () => {}"), (PYPI, "tasks/fee.py", "def handle(order, ctx): return {}")],
    ids=["javascript", "python"],
)
def test_a_bundle_from_another_directory_has_to_be_built_first(jobq, remote, tmp_path, registry, file, source):
    app = Application(jobq, registry, tmp_path)
    app.write({file: source.format(1)})
    app.execute(jobq, "plugin", "build", "tasks")

    app.write({file: source.format(2)})
    refused = remote.jobq("deploy", cwd=app.dir)
    assert refused.returncode == 5 and "--no-build" in refused.stderr, refused

    app.execute(jobq, "plugin", "build", "tasks")
    assert remote.jobq("deploy", "--no-build", cwd=app.dir).returncode == 0
    assert remote.result(Path(file).stem, {}) == 2


def test_an_unknown_certificate_is_refused(remote, tmp_path):
    listed = remote.jobq("deployment", "list", cwd=tmp_path, SSL_CERT_FILE=SYSTEM_CERTIFICATES)
    assert listed.returncode == 1 and "SSL_CERT_FILE" in listed.stderr, listed
