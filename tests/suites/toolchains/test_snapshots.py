"""Checks what the manual says about the snapshots that componentize-py and Wizer take at build time."""

import json
import shutil
import time

import pytest

from compilers import rust_component
from component_tools import componentize_py, wasmtime
from daemon import result
from tools import HERE, REPO, environment, execute

IMPORT_ADVICE = "import at the top of the module"


@pytest.fixture(scope="module")
def run(jobq, tmp_path_factory):
    """Returns a function that runs one attempt of components/snapshot.py."""
    dir = tmp_path_factory.mktemp("snapshot")
    shutil.copy(HERE / "components/snapshot.py", dir)
    build = [componentize_py(), "-d", REPO / "wit", "-w", "job-handler", "componentize", "snapshot", "-o", "job.wasm"]
    execute(*build, cwd=dir, env=environment() | {"GREETING": "built"})
    (dir / "jobq.toml").write_text('jobs.job.env = { GREETING = "granted" }')
    return lambda payload: execute(jobq, "plugin", "run", "job.wasm", json.dumps(payload), cwd=dir, check=False)


def observe(run) -> dict:
    return result(run("observe"))


def test_a_granted_variable_is_set_only_in_a_job(run):
    seen = observe(run)
    assert seen["top_level"]["greeting"] is None
    assert seen["in_job"]["greeting"] == "granted"


def test_top_level_code_sees_the_time_of_the_build(run):
    after_build = time.time()
    seen = observe(run)
    assert seen["top_level"]["time"] < after_build < seen["in_job"]["time"]


def test_top_level_values_and_generators_repeat(run):
    first = observe(run)
    second = observe(run)
    assert first["top_level"] == second["top_level"]
    assert first["top_level_generator"] == second["top_level_generator"]


@pytest.mark.parametrize("source", ["own_generator", "shared_generator", "uuid"])
def test_random_values_of_a_job_differ(run, source):
    assert observe(run)["in_job"][source] != observe(run)["in_job"][source]


def test_a_late_import_is_explained(run):
    log = run("late import").stderr
    assert "ModuleNotFoundError" in log
    assert IMPORT_ADVICE in log


def test_another_exception_is_not_blamed_on_imports(run):
    log = run("missing key").stderr
    assert "KeyError" in log
    assert IMPORT_ADVICE not in log


@pytest.fixture(scope="module")
def rust(tmp_path_factory):
    return rust_component(tmp_path_factory.mktemp("rust"), "initialised")


@pytest.fixture
def initialise(jobq, rust, tmp_path):
    """Returns a function that calls an export, takes a snapshot, and returns a function to run attempts of it."""
    (tmp_path / "jobq.toml").write_text('jobs.job.env = { GREETING = "granted" }')

    def initialise(function: str):
        options = ["-S", "cli", "--keep-init-func=true", "--init-func", f"{function}()"]
        execute(wasmtime(), "wizer", *options, rust, "-o", "job.wasm", cwd=tmp_path)
        return lambda export: execute(jobq, "plugin", "run", "job.wasm", "--export", export, cwd=tmp_path, check=False)

    return initialise


class TestWizer:
    def test_what_initialisation_did_not_use_works(self, initialise):
        run = initialise("nothing")
        assert result(run("greeting")) == "granted"
        assert result(run("can-write")) is True
        assert result(run("hash")) != result(run("hash"))
        assert run("print").returncode == 0

    def test_reading_a_variable_freezes_the_environment(self, initialise):
        run = initialise("greeting")
        assert result(run("greeting")) is None

    def test_opening_a_file_freezes_the_directories(self, initialise):
        run = initialise("can-write")
        assert result(run("can-write")) is False

    def test_a_hasher_freezes_the_seeds(self, initialise):
        run = initialise("hash")
        assert result(run("hash")) == result(run("hash"))

    def test_printing_keeps_an_invalid_handle(self, initialise):
        run = initialise("print")
        assert "opened while the component was built" in run("print").stderr
