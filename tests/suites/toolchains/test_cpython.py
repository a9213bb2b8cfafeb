"""Runs modules of CPython's own test suite in the sandbox. cpython/expected_failures.toml explains every failure."""

import fnmatch
import hashlib
import io
import json
import shutil
import tarfile
import tempfile
import tomllib
import urllib.request
from pathlib import Path

import pytest

from tools import HERE, PACKAGES, REPO, execute, lock_for

SUITE = HERE / "cpython"
MODULES = [name for line in (SUITE / "modules.txt").read_text().splitlines() for name in line.partition("#")[0].split()]
GROUPS = tomllib.loads((SUITE / "expected_failures.toml").read_text())
NOT_RUN = GROUPS.pop("too_slow")
EXPECTED = [pattern for group in GROUPS.values() for pattern in group]

SETTINGS = """
[jobs.run_module]
dirs = [{{ host = "{suite}", guest = "/suite" }}, {{ host = "report", guest = "/report", write = true }}]
memory = "1GiB"
timeout = "5m"
max_write = "8GiB"
"""


@pytest.fixture(scope="module")
def suite() -> Path:
    """A directory with the package `test`, from the sources that the engine takes its headers from."""
    source = tomllib.loads((REPO / "guest-sdk/python/engine/sources.toml").read_text())["cpython"]
    directory = PACKAGES / f"cpython-{source['sha256'][:12]}"
    with lock_for(directory):
        if not directory.exists():
            download_suite(source, directory)
    return directory


def download_suite(source: dict, directory: Path) -> None:
    archive = urllib.request.urlopen(source["urls"][0]).read()
    assert hashlib.sha256(archive).hexdigest() == source["sha256"]
    with tempfile.TemporaryDirectory(dir=PACKAGES) as partial:
        tarfile.open(fileobj=io.BytesIO(archive)).extractall(partial)
        [tests] = Path(partial).glob("*/Lib/test")
        shutil.move(tests, Path(partial, "suite/test"))
        shutil.move(Path(partial, "suite"), directory)


def run_module(jobq: str, suite: Path, module: str, directory: Path) -> dict[str, tuple[str, str]]:
    """Returns the outcome of each test, and its error or the reason for skipping it. Goes on after a trap."""
    (directory / "jobq.toml").write_text(SETTINGS.format(suite=suite))
    (directory / "report").mkdir()
    events = directory / "report/events"
    events.write_text("".join(json.dumps([name, "skipped", "too slow"]) + "\n" for name in NOT_RUN))

    while not (directory / "report/finished").exists():
        before = events.read_text()
        command = [jobq, "plugin", "run", SUITE / "run_module.py", json.dumps(module), "-o", "json"]
        error = json.loads(execute(*command, cwd=directory, check=False).stdout)["error"]
        if (directory / "report/finished").exists():
            break
        if events.read_text() == before:
            return outcomes(events) | {f"test.{module}": ("failed", error)}
        name, _, _ = json.loads(events.read_text().splitlines()[-1])
        with events.open("a") as file:
            print(json.dumps([name, "failed", error]), file=file)
    return outcomes(events)


def outcomes(events: Path) -> dict[str, tuple[str, str]]:
    found = {}
    for name, event, detail in map(json.loads, events.read_text().splitlines()):
        # A test can pass or be skipped after one of its subtests has failed.
        if name not in found or found[name][0] != "failed":
            found[name] = (event, detail)
    return found


@pytest.mark.parametrize("module", MODULES)
def test_module(jobq, suite, module, tmp_path):
    results = run_module(jobq, suite, module, tmp_path)
    failures = {name: detail for name, (event, detail) in results.items() if event == "failed"}
    unexpected = [name for name in failures if not any(fnmatch.fnmatchcase(name, pattern) for pattern in EXPECTED)]
    assert results.keys() - NOT_RUN
    assert not unexpected, "\n".join(f"{name}\n{failures[name]}" for name in unexpected)

    patterns = [pattern for pattern in EXPECTED if fnmatch.filter(results, pattern)]
    assert not [pattern for pattern in patterns if not fnmatch.filter(failures, pattern)], "these no longer fail"
