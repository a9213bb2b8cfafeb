"""Chooses the files of a project that are embedded in its component."""

from collections.abc import Iterator
from pathlib import Path

from pathspec import GitIgnoreSpec

from . import BuildError, read_toml

# In the syntax of .gitignore. A project's own rules come after these, so `!name` embeds a file nevertheless.
EXCLUDED = GitIgnoreSpec.from_lines(
    [
        *(".*", "*.env", "*.key", "*.pem", "*.p12", "*.pfx"),
        *("*.wasm", "*.pyc", "__pycache__/", "node_modules/"),
        *("jobq.toml", "jobq.db*", "/wit/", "/jobq/"),
    ]
)

# The parts of the SDK that an attempt doesn't need.
SDK_EXCLUDED = {"build.py", "builder", "tests"}

# Bytes of all files. They count against the memory limit of every attempt, after compression.
MAX_SIZE = 64 << 20

Rules = list[tuple[Path, GitIgnoreSpec]]


def project_files(project: Path) -> list[Path]:
    named = {(project / path).resolve() for path in private_paths(read_toml(project / "jobq.toml"))}
    private = named - {project.resolve(), *project.resolve().parents}
    files = walk(project, [(project, EXCLUDED)], set())
    files = [file for file in files if private.isdisjoint([file.resolve(), *file.resolve().parents])]
    if sum(file.stat().st_size for file in files) > MAX_SIZE:
        largest = max(files, key=lambda file: file.stat().st_size).relative_to(project)
        raise BuildError(
            f"the project has more than {MAX_SIZE >> 20} MiB of files to embed; the largest is {largest}. "
            "List large data in .gitignore, and grant its directory with `dirs` in jobq.toml"
        )
    return files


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


def walk(directory: Path, rules: Rules, ancestors: set[Path]) -> Iterator[Path]:
    is_virtual_environment = bool(ancestors) and (directory / "pyvenv.cfg").exists()
    if is_virtual_environment or directory.resolve() in ancestors:
        return
    if (gitignore := directory / ".gitignore").is_file():
        rules = [*rules, (directory, GitIgnoreSpec.from_lines(gitignore.read_text(encoding="utf-8").splitlines()))]
    for path in sorted(directory.iterdir()):
        if is_ignored(path, rules):
            continue
        if path.is_dir():
            yield from walk(path, rules, ancestors | {directory.resolve()})
        elif path.is_file():
            yield path


def is_ignored(path: Path, rules: Rules) -> bool:
    for directory, spec in reversed(rules):
        verdict = spec.check_file(path.relative_to(directory).as_posix() + "/" * path.is_dir()).include
        if verdict is not None:
            return verdict
    return False
