"""Checks shell scripts with ShellCheck."""

from collections.abc import Iterator
from pathlib import Path

from commands import CI_CACHE, complaints, prerequisite
from kinds import interpreter
from tree import COPY, group


def check(files: list[Path]) -> Iterator[str]:
    prerequisite("need_conda lint/shell shellcheck=0.11.0")
    shellcheck = [str(CI_CACHE / "lint/shell/bin/shellcheck"), "--external-sources", "--source-path=SCRIPTDIR"]
    # A file without a shebang is sourced by one of our Bash scripts.
    for dialect, scripts in group(files, lambda file: interpreter(file) or "bash").items():
        yield complaints(*shellcheck, f"--shell={dialect}", *scripts, cwd=COPY)
