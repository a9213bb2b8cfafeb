"""The fixtures and options that all tests share."""

import json
import os
import signal
import subprocess

import pytest

from daemon import Daemon
from tools import HERE, REPO, environment, python_with

SERVERS = HERE / "libraries/servers"


def pytest_addoption(parser):
    parser.addoption("--keep-compiled", action="store_true", help="reuse the programs' compiled code across runs")
    parser.addoption("--reuse", action="store_true", help="run each library check twice, with `reuse = true`")


def pytest_configure():
    # Like Ctrl-C, this runs the teardowns, which stop the daemons and servers.
    signal.signal(signal.SIGTERM, signal.default_int_handler)


def pytest_collection_modifyitems(items):
    """Leaves out the tests that need a feature which their template doesn't have."""

    def applies(item):
        return all(mark.args[0] in item.callspec.params["template"].features for mark in item.iter_markers("needs"))

    items[:] = filter(applies, items)


@pytest.fixture(scope="session")
def jobq() -> str:
    """The binary under test."""
    builds = [REPO / "target/release/jobq", REPO / "target/debug/jobq"]
    for path in [os.environ["JOBQ"]] if "JOBQ" in os.environ else builds:
        if os.path.isfile(path):
            return os.path.realpath(path)
    pytest.exit("there is no jobq binary: run `cargo build --release`, or set JOBQ")


@pytest.fixture(scope="session")
def new_daemon(jobq, tmp_path_factory):
    """Returns a function that makes a daemon with the given settings. A `with` block runs the daemon."""
    return lambda settings: Daemon(jobq, tmp_path_factory.mktemp("daemon"), settings, environment())


@pytest.fixture(scope="module")
def authority(tmp_path_factory) -> str:
    """The file to which the servers write their certificate authority."""
    return str(tmp_path_factory.mktemp("servers") / "authority.pem")


@pytest.fixture(scope="module")
def servers(authority):
    """The URL of each server."""
    python = python_with((SERVERS / "requirements.txt").read_text().split())
    # Leaving the block closes stdin, which stops the servers.
    with subprocess.Popen([python, "-B", SERVERS, authority], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        yield json.loads(process.stdout.readline())
