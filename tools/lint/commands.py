"""Runs and installs tools."""

import os
import shlex
import subprocess
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parents[2]
USER_CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
CI_CACHE = Path(os.environ.get("JOBQ_CI_CACHE") or USER_CACHE / "jobq-ci").resolve()
CACHE = CI_CACHE / "lint"


class CommandFailed(Exception):
    """The message has what the command printed."""


def run(*command: str | Path, cwd: Path, env: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    """Runs a command with `env` added to the environment, and captures what it prints."""
    variables = os.environ | {"JOBQ_CI_CACHE": str(CI_CACHE)} | (env or {})
    return subprocess.run(list(map(str, command)), cwd=cwd, env=variables, capture_output=True, text=True, check=False)


def output(*command: str | Path, cwd: Path, env: dict[str, str] | None = None) -> str:
    """Returns the stdout of a command that must succeed."""
    result = run(*command, cwd=cwd, env=env)
    if result.returncode != 0:
        raise CommandFailed(f"`{shlex.join(result.args)}` failed:\n{result.stdout}{result.stderr}")
    return result.stdout


def complaints(*command: str | Path, cwd: Path, env: dict[str, str] | None = None) -> str:
    """Returns what a checker printed if it failed, and otherwise an empty string."""
    result = run(*command, cwd=cwd, env=env)
    if result.returncode == 0:
        return ""
    return result.stdout + result.stderr or f"{command[0]} exited with status {result.returncode}"


def prerequisite(script: str, *arguments: str) -> str:
    """Runs Bash code that may call the functions of .ci/prerequisites.sh, and returns its stdout."""
    script = f"source .ci/prerequisites.sh; {script}"
    return output("bash", "-euo", "pipefail", "-c", script, "bash", *arguments, cwd=CHECKOUT)


def venv(name: str, requirements: str) -> Path:
    """Installs packages from PyPI unless they are cached, and returns the directory of their programs."""
    prerequisite('need_venv "$@"', name, requirements.rstrip("\n"))
    return CI_CACHE / name / "bin"
