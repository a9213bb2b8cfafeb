"""Finds out which files Git ignores."""

import os
import shutil
import subprocess
from functools import cache
from pathlib import Path

from errors import BuildError, shown
from pathspec import GitIgnoreSpec

# Git sets these for its hooks. They would keep it from finding the repository of the directory that we ask about.
HOOK_VARIABLES = {"GIT_DIR", "GIT_INDEX_FILE", "GIT_WORK_TREE"}


def is_ignored(path: Path, root: Path) -> bool:
    """The caller must have checked the directories between `root`, the application's directory, and `path`."""
    directories = path.parents[: len(path.parts) - len(root.parts)]
    for directory in directories:
        if (directory / ".git").exists():
            return path in ignored_below(directory)
    if belongs_to_outer_repository(root):
        return path in ignored_below(root)

    # A copy without its repository, as in a container, still has its .gitignore files, and may have no Git.
    for directory in directories:
        name = path.relative_to(directory).as_posix() + ("/" if path.is_dir() else "")
        verdict = gitignore_in(directory).check_file(name).include
        if verdict is not None:
            return verdict
    return False


@cache
def belongs_to_outer_repository(root: Path) -> bool:
    """A repository that ignores the whole application doesn't count. That of a home directory often does."""
    if not any((parent / ".git").exists() for parent in root.parents):
        return False
    return not git(root, "check-ignore", "pyproject.toml")


@cache
def ignored_below(directory: Path) -> set[Path]:
    listed = git(directory, "ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory")
    return {directory / name for name in listed.split("\0") if name}


@cache
def gitignore_in(directory: Path) -> GitIgnoreSpec:
    file = directory / ".gitignore"
    return GitIgnoreSpec.from_lines(file.read_text(encoding="utf-8-sig").splitlines() if file.is_file() else [])


def git(directory: Path, *arguments: str) -> str:
    if shutil.which("git") is None:
        raise BuildError(f"{shown(directory)} is in a Git repository: install Git, so that ignored files aren't bundled")
    variables = {name: value for name, value in os.environ.items() if name not in HOOK_VARIABLES}
    # On macOS, Git would otherwise spell names with accents differently from the file system.
    command = ["git", "-c", "core.precomposeUnicode=false", *arguments]
    done = subprocess.run(command, cwd=directory, env=variables, capture_output=True, check=False)
    # `check-ignore` exits with 1 if the file isn't ignored.
    if done.returncode not in (0, 1):
        raise BuildError(f"Git can't list the files that it ignores:\n{os.fsdecode(done.stderr)}")
    return os.fsdecode(done.stdout)
