"""Tests the C SDK, which Zig uses too, with `jobq plugin run`. test_languages.py has the tests that need a daemon."""

import json
import shutil

import pytest

from project import TEMPLATES, Project
from tools import HERE, execute


@pytest.fixture(scope="module")
def project(jobq, tmp_path_factory):
    project = Project(jobq, TEMPLATES["c"], "sdk", tmp_path_factory.mktemp("c"))
    shutil.copytree(HERE / "c_sdk", project.source, dirs_exist_ok=True)
    shutil.move(project.source / "jobq.toml", project.dir)
    project.build()
    return project


@pytest.fixture
def attempt(jobq, project, tmp_path):
    """Returns a function that runs the next attempt of one job."""

    def run(payload: dict, *flags: str):
        steps = tmp_path / "steps.json"
        return execute(jobq, "plugin", "run", project.plugin, json.dumps(payload), "--steps", steps, *flags, cwd=project.dir, check=False)

    return run


def test_cases(jobq, project):
    execute(jobq, "plugin", "run", project.plugin, f"@{project.source}/cases.ndjson", cwd=project.dir)


def test_tries(jobq, project):
    execute(jobq, "plugin", "run", project.plugin, f"@{project.source}/tries.ndjson", "--skip-sleeps", cwd=project.dir)


def test_interrupted_step_runs_again(attempt):
    attempt({"do": "report"}, "--crash-after", "ship")
    assert json.loads(attempt({"do": "report"}).stdout) == {"runs": 1, "value": "shipped"}
    assert json.loads(attempt({"do": "report"}).stdout) == {"runs": 0, "value": "shipped"}


def test_interrupted_step_with_once_is_fatal(attempt):
    attempt({"do": "report", "once": 1}, "--crash-after", "ship")
    second = attempt({"do": "report", "once": 1})
    assert second.returncode == 100
    assert "step `ship` was interrupted" in second.stderr


def test_later_attempt_gets_the_stored_failure(attempt):
    failure = {"step": "ship", "text": "full", "code": 28, "status": 0}
    assert json.loads(attempt({"do": "report", "failures": 1}).stdout) == failure | {"runs": 1}
    assert json.loads(attempt({"do": "report", "failures": 1}).stdout) == failure | {"runs": 0}
