"""Runs real libraries in handlers, and compares the results with native runs. README.md describes checks.toml."""

import functools
import json
import re
import secrets
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

import sdk
from project import ECOSYSTEMS, TEMPLATES, Project
from support import go_modules
from tools import HERE, REPO, UV, environment, execute, python_with

LIBRARIES = HERE / "libraries"
SPECS = {
    str(file.parent.relative_to(LIBRARIES)): tomllib.loads(file.read_text()) for file in sorted(LIBRARIES.glob("*/*/checks.toml"))
}
CHECKS = [
    pytest.param(path, name, expected, id=f"{path}/{name}")
    for path, spec in SPECS.items()
    for name, expected in spec.get("checks", {}).items()
    if "load_error" not in expected
]
# All Go projects share one download, because most of it is common dependencies.
GO_PACKAGES = [package for spec in SPECS.values() for package in spec.get("debian", {}).values()]
LOAD_ERRORS = {
    path: checks
    for path, spec in SPECS.items()
    if (checks := {name: expected for name, expected in spec.get("checks", {}).items() if "load_error" in expected})
}


class Application:
    """A JavaScript or Python application, with one manifest and its handlers in jobs/."""

    def __init__(self, jobq: str, language: str, name: str, parent: Path):
        self.jobq = jobq
        self.language = language
        self.name = name
        self.dir = parent / name

    def build(self, check=True):
        if self.language == "js":
            execute("npm", "install", "--ignore-scripts", cwd=self.dir)
            sdk.link_for_node(self.dir)
        else:
            self.install_natively()
        return execute(self.jobq, "plugin", "build", cwd=self.dir, check=check)

    def install_natively(self) -> None:
        """Installs the dependencies for CPython, with the engine's versions of those that have native code."""
        command = [python_with(UV), "-m", "uv", "pip", "install", "--system-certs", "--python", sys.executable, "--no-editable"]
        command += ["--requirements", "pyproject.toml", "--constraints", REPO / "guest-sdk/python/engine/packages.txt"]
        execute(*command, sdk.wheel(), "--target", ".jobq/native", cwd=self.dir)


def plugin_of(project: Project | Application, check: str) -> Path:
    """The file that runs a check. In an application, a check may have a handler of its own."""
    if isinstance(project, Project):
        return project.plugin
    name = check if (project.dir / f"jobs/{check}.js").exists() else project.name
    return project.dir / f"plugins/{name}.{ECOSYSTEMS[project.language].bundle_extension}"


@pytest.fixture(scope="module")
def build(jobq, tmp_path_factory):
    """Returns a function that builds a project once, and returns the project and the finished build command."""

    @functools.cache
    def build(path: str):
        language, name = path.split("/")
        parent = tmp_path_factory.mktemp(name)
        is_application = language in ECOSYSTEMS
        project = Application(jobq, language, name, parent) if is_application else Project(jobq, TEMPLATES[language], name, parent)
        shutil.copytree(LIBRARIES / path, project.dir, dirs_exist_ok=True, ignore=shutil.ignore_patterns("checks.toml"))
        if "debian" in SPECS[path]:
            go_modules.provide(project.dir, GO_PACKAGES)
        return project, project.build(check=False)

    return build


def tcp_grant(servers: dict, entry: str) -> str:
    """`entry` is the name of a server, which may end in `/tls`."""
    name = entry.removesuffix("/tls")
    scheme, _, address = servers[name].partition("://")
    return f"{address}/tls" if scheme == "tls" or name != entry else address


@pytest.mark.parametrize("path", [path for path, spec in SPECS.items() if "build_error" in spec])
def test_build_error(build, path):
    _, built = build(path)
    assert built.returncode != 0
    for text in SPECS[path]["build_error"]:
        assert text in built.stdout + built.stderr


@pytest.mark.parametrize("path", [path for path, spec in SPECS.items() if "debian" in spec])
def test_go_versions(path):
    """The manual names the pinned versions. Update them when Debian has moved on."""
    packages = SPECS[path]["debian"]
    versions = go_modules.versions(GO_PACKAGES)
    assert {module: versions[package] for module, package in packages.items()} == SPECS[path]["modules"]


@pytest.mark.parametrize("path", LOAD_ERRORS)
def test_load_errors(build, path):
    _, built = build(path)
    assert built.returncode != 0
    errors = dict(re.findall(r"^error: `plugins/(\w+)\.\w+` cannot be loaded: (.*?)(?=^error: |\Z)", built.stderr, re.M | re.S))
    assert errors.keys() == LOAD_ERRORS[path].keys(), built.stderr
    for check, expected in LOAD_ERRORS[path].items():
        assert expected["load_error"] in errors[check]
        assert_offers_a_worker(errors[check], expected)


@pytest.mark.parametrize("path, check, expected", CHECKS)
def test_check(jobq, servers, authority, build, path, check, expected, tmp_path, pytestconfig):
    reuse = pytestconfig.getoption("--reuse")
    if reuse and "needs_exit" in expected:
        pytest.skip("a reused instance doesn't exit")
    project, built = build(path)
    assert built.returncode == 0, built.stdout + built.stderr
    plugin = plugin_of(project, check)
    job_type = check if SPECS[path].get("has_types") else plugin.stem
    granted_secrets = SPECS[path].get("secrets", {})

    def payload(dir) -> str:
        return json.dumps({"check": check, "servers": servers, "dir": str(dir), "run": secrets.token_hex(6)})

    def run_natively() -> str:
        trust = dict.fromkeys(["SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "AWS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"], authority)
        env = environment() | trust | {"GREETING": "hello", "TZ": "UTC"} | granted_secrets
        (tmp_path / "native").mkdir()
        native = (LIBRARIES / path).with_name("native")
        return execute(native, payload(tmp_path / "native"), plugin.stem, cwd=project.dir, env=env).stdout

    origins = [url for name, url in servers.items() if name != "denied" and url.startswith("http")]
    peers = [tcp_grant(servers, entry) for entry in expected.get("tcp", [])]
    (tmp_path / "data").mkdir()
    (tmp_path / "jobq.toml").write_text(f"""
        defaults.timeout = "10m"
        defaults.reuse = {json.dumps(reuse)}

        [jobs.{job_type}]
        http = {json.dumps(origins)}
        tcp = {json.dumps(peers)}
        env.GREETING = "hello"
        dirs = [{{ host = "data", guest = "/data", write = true }}]
        secrets = {{ {", ".join(f'{name} = {{ env = "{name}" }}' for name in granted_secrets)} }}
        {expected.get("config", "")}
    """)

    def run_in_sandbox(runs: int) -> tuple[list[dict], str]:
        """Returns the attempts, and the command's stderr."""
        for run in range(runs):
            (tmp_path / f"data/{run}").mkdir()
        (tmp_path / "payloads.ndjson").write_text("".join(payload(f"/data/{run}") + "\n" for run in range(runs)))
        env = environment() | {"SSL_CERT_FILE": authority} | granted_secrets
        arguments = [plugin, "@payloads.ndjson", "--type", job_type, "-o", "json"]
        done = execute(jobq, "plugin", "run", *arguments, cwd=tmp_path, env=env, check=False)
        # pytest shows this, including the attempts' logs, if the test fails.
        print(done.stdout, done.stderr)
        return [case["run"] for case in json.loads(done.stdout)], done.stderr

    attempts, stderr = run_in_sandbox(2 if reuse or "differs" in expected else 1)
    if path.startswith("python/"):
        assert_keeps_its_snapshot(stderr, None if reuse else SPECS[path].get("note"))
    for attempt in attempts:
        assert_log_and_outcome(attempt, expected)
        if "error" in expected and isinstance(project, Application):
            assert_offers_a_worker(attempt["error"], expected)
    if "error" in expected or "outcome" in expected:
        return

    if reuse and "library" in expected:
        assert attempts[1]["warm"] == ("not_reused" not in expected)
    if reuse and "stateful" in expected:
        return
    results = {canonical(attempt["result"]) for attempt in attempts}
    if "differs" in expected:
        assert len(results) == 2
    else:
        assert results == {canonical(expected.get("result") or run_natively())}


def assert_log_and_outcome(attempt: dict, expected: dict) -> None:
    if "denials" in expected:
        denials = [line["message"] for line in attempt["log"] if line["level"] == "denial"]
        assert len(denials) == len(expected["denials"])
        for message, text in zip(denials, expected["denials"]):
            assert text in message
    for text in expected.get("logs", []):
        assert any(text in line["message"] for line in attempt["log"])
    if "error" in expected:
        assert expected["error"] in (attempt["error"] or "")
    else:
        assert attempt["outcome"] == expected.get("outcome", "completed"), attempt["error"]
    if "is_fatal" in expected:
        assert attempt["fatal"] == expected["is_fatal"]


def assert_offers_a_worker(error: str, expected: dict) -> None:
    """The manual says that the error of each failing library of a script suggests an external handler."""
    if "library" in expected:
        assert 'add `handler = "external"`' in error, error


def assert_keeps_its_snapshot(stderr: str, expected_note: str | None) -> None:
    """Attempts may run only the top-level code that the project expects, and never import a library themselves."""
    notes = [line for line in stderr.splitlines() if line.startswith("note: top-level code")]
    assert len(notes) == (expected_note is not None), notes
    for note in notes:
        assert expected_note in note and "from there on" in note and ", and " not in note


def canonical(text: str | None) -> str:
    """Reformats JSON for comparing. Parsed values won't do, because Python takes `true`, `1` and `1.0` to be equal."""
    return json.dumps(json.loads(text or "null"), indent=1, sort_keys=True)
