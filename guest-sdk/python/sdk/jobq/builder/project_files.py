"""Chooses the files of a project that are embedded in its component."""

import os
from collections.abc import Iterator
from pathlib import Path

from pathspec import GitIgnoreSpec

from . import BuildError, read_toml

# Files that no handler needs, whatever a .gitignore says.
TOOLING = GitIgnoreSpec.from_lines(
    [
        *(".git", ".gitignore", ".jobq/", "__pycache__/", ".*_cache/", "node_modules/"),
        *("jobq.toml", "jobq.db*", "/*.wasm", "/wit/", "/jobq/"),
    ]
)

# Files that are likely to be secret or stale. The rules of a .gitignore take precedence, so `!name` embeds one.
EXCLUDED = GitIgnoreSpec.from_lines([".*", "*.env", "*.key", "*.pem", "*.p12", "*.pfx", "*.pyc", "*.wasm"])

# The parts of the SDK that an attempt doesn't need.
SDK_EXCLUDED = {"build.py", "builder", "tests"}

# Bytes of all files. They count against the memory limit of every attempt, after compression.
MAX_SIZE = 64 << 20

Rules = list[tuple[Path, GitIgnoreSpec]]


def project_files(project: Path) -> tuple[list[Path], list[Path]]:
    """Returns the files to embed, and the files and directories that are left out although a handler may need them."""
    named = {(project / path).resolve() for path in private_paths(read_toml(project / "jobq.toml"))}
    private = named - {project.resolve(), *project.resolve().parents}
    files, left_out = [], []

    def walk(directory: Path, rules: Rules, ancestors: set[Path]) -> None:
        rules, ancestors = rules + rules_of(directory), ancestors | {directory.resolve()}
        for path in sorted(directory.iterdir()):
            target = path.resolve()
            if is_ignored(path, [(project, TOOLING)]) or os.path.exists(path / "pyvenv.cfg") or target in ancestors:
                continue
            if is_ignored(path, rules) or not private.isdisjoint([target, *target.parents]):
                left_out.append(path)
            elif path.is_dir():
                walk(path, rules, ancestors)
            elif path.is_file():
                files.append(path)

    walk(project, [(project, EXCLUDED), *inherited_rules(project)], set())
    if sum(file.stat().st_size for file in files) > MAX_SIZE:
        largest = max(files, key=lambda file: file.stat().st_size).relative_to(project)
        raise BuildError(
            f"the project has more than {MAX_SIZE >> 20} MiB of files to embed; the largest is {largest}. "
            "List large data in .gitignore, and grant its directory with `dirs` in jobq.toml"
        )
    return files, left_out


def private_paths(settings: object) -> Iterator[str]:
    """The files of secrets and the writable directories that jobq.toml names."""
    match settings:
        case {"file": str(path)} | {"host": str(path), "write": True}:
            yield path
        case dict():
            yield from private_paths(list(settings.values()))
        case list():
            for each in settings:
                yield from private_paths(each)


def sdk_files(project: Path) -> list[Path]:
    sdk = project / "jobq"
    return [file for file in sorted(sdk.rglob("*.py")) if file.relative_to(sdk).parts[0] not in SDK_EXCLUDED]


def rules_of(directory: Path) -> Rules:
    if not (gitignore := directory / ".gitignore").is_file():
        return []
    return [(directory, GitIgnoreSpec.from_lines(gitignore.read_text(encoding="utf-8").splitlines()))]


def inherited_rules(project: Path) -> Rules:
    """The rules of the directories above the project in its Git repository, unless they ignore the whole project."""
    rules: Rules = []
    directory = project
    while not (directory / ".git").exists():
        if directory == directory.parent:
            return []
        directory = directory.parent
        rules = rules_of(directory) + rules
    return [] if is_ignored(project / "handler.py", rules) else rules


def is_ignored(path: Path, rules: Rules) -> bool:
    for directory, spec in reversed(rules):
        verdict = spec.check_file(path.relative_to(directory).as_posix() + "/" * path.is_dir()).include
        if verdict is not None:
            return verdict
    return False
