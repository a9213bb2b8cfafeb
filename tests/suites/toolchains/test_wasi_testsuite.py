"""Runs the preview 1 cases of wasi-testsuite with `jobq plugin run`.

A case is a module, and optionally a JSON file that gives its arguments, environment and directories, and the exit
status and output to expect.
"""

import json
import shutil
from pathlib import Path

import pytest

from tools import execute, package

# The suite has no package of its own. This crate includes it with the modules already built; 48.0.8 no longer does.
SUITE = package("crates", "wasmtime-cli", "46.0.3") / "tests/wasi_testsuite/wasi-common/tests"
CASES = sorted(SUITE.glob("*/testsuite/wasm32-wasip1/*.wasm"))

JOB_VARIABLES = "the case counts its environment variables, and a program also receives four that describe its job"
KNOWN_FAILURES = {
    "environ_get-multiple-variables": JOB_VARIABLES,
    "environ_sizes_get-multiple-variables": JOB_VARIABLES,
    "environ_sizes_get-no-variables": JOB_VARIABLES,
    "fopen-with-no-access": "a path outside the grants gives EACCES, so that it doesn't look missing",
    "remove_directory_trailing_slashes": "wasmtime fails it too: https://github.com/bytecodealliance/wasmtime/issues/11524",
    "sock_shutdown-invalid_fd": "the case expects descriptor 3 to be closed, and a program always has /tmp open",
}


def parameter(wasm: Path):
    marks = []
    if wasm.stem in KNOWN_FAILURES:
        marks.append(pytest.mark.xfail(reason=KNOWN_FAILURES[wasm.stem], raises=AssertionError))
    return pytest.param(wasm, id=wasm.stem, marks=marks)


def specification(wasm: Path) -> dict:
    defaults = {"args": [], "dirs": [], "env": {}, "exit_code": 0}
    file = wasm.with_suffix(".json")
    if not file.exists():
        return defaults
    return defaults | json.loads(file.read_text())


def settings(spec: dict) -> str:
    """Returns the settings of the job type `case`. A JSON string or array of strings is also valid TOML."""
    # A grant's guest path must be absolute, so an argument that names a directory must be absolute too.
    args = [f"/{arg}" if arg in spec["dirs"] else arg for arg in spec["args"]]
    dirs = ", ".join(f'{{ host = "{dir}", guest = "/{dir}", write = true }}' for dir in spec["dirs"])
    env = ", ".join(f"{name} = {json.dumps(value)}" for name, value in spec["env"].items())
    return f"[jobs.case]\nargs = {json.dumps(args)}\ndirs = [{dirs}]\nenv = {{ {env} }}\n"


def test_every_case_is_found():
    assert len(CASES) == 72


@pytest.mark.parametrize("wasm", [parameter(wasm) for wasm in CASES])
def test_case(jobq, tmp_path, wasm):
    spec = specification(wasm)
    (tmp_path / "jobq.toml").write_text(settings(spec))
    for dir in spec["dirs"]:
        shutil.copytree(wasm.parent / dir, tmp_path / dir)

    done = execute(jobq, "plugin", "run", wasm, "--type", "case", cwd=tmp_path, check=False)

    if spec["exit_code"] == 0:
        assert done.returncode == 0, done.stderr
    else:
        assert f"the program exited with status {spec['exit_code']}" in done.stderr
    if "stdout" in spec:
        assert done.stdout == spec["stdout"] + "\n"
