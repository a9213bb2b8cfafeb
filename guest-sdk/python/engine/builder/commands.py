"""Runs the tools of a build."""

import os
import shlex
import subprocess
from pathlib import Path

from . import BuildError

# The number of lines of a failed command's output that an error repeats.
MAX_LINES = 40


def run(command: list[str | Path], directory: Path | None = None, variables: dict[str, str] | None = None) -> str:
    """Returns the command's output, including stderr. `variables` are added to the environment."""
    try:
        done = subprocess.run(
            command,
            cwd=directory,
            env=os.environ | (variables or {}),
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            check=False,
        )
    except FileNotFoundError:
        raise BuildError(f"{command[0]} is missing; install it and try again") from None
    if done.returncode != 0:
        output = "\n".join(done.stdout.splitlines()[-MAX_LINES:])
        raise BuildError(f"`{shlex.join(map(str, command[:3]))} ...` failed:\n{output}")
    return done.stdout
