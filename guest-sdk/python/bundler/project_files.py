"""Chooses the files of an application that its bundles contain."""

import json
import os
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from application import Application, Handler
from errors import BuildError, read_toml
from pathspec import GitIgnoreSpec

# Files that no handler needs, whatever a .gitignore says.
TOOLING = GitIgnoreSpec.from_lines(
    [".git", ".gitignore", ".jobq/", "__pycache__/", ".*_cache/", "node_modules/", "jobq*.toml", "jobq.db*"]
)

# Files that are likely to be secret, stale or changing. A .gitignore takes precedence, so `!name` includes one.
EXCLUDED = GitIgnoreSpec.from_lines(
    [
        *(".*", "*.env", "*.env.*", "id_rsa*", "id_ecdsa*", "id_ed25519*"),
        *("*.[Kk][Ee][Yy]", "*.[Pp][Ee][Mm]", "*.[Pp]12", "*.[Pp][Ff][Xx]"),
        *("*.pyc", "*.wasm", "*~", "*.log", "nohup.out"),
        *("*.db", "*.db-*", "*.sqlite", "*.sqlite-*", "*.sqlite3", "*.sqlite3-*"),
    ]
)

# In bytes. Every bundle has its own copy of the files, and a daemon keeps its bundles in memory.
MAX_SIZE = 64 << 20

# The most omitted paths that a note names.
MAX_LISTED = 10

Rules = list[tuple[Path, GitIgnoreSpec]]


class Choice(NamedTuple):
    files: list[Path]
    # The files and directories that are left out only because of their names.
    omitted: list[Path]


def read(application: Application, handlers: list[Handler], private: list[Path]) -> dict[str, bytes]:
    """Returns the contents of the files, by their paths relative to the application."""
    root = application.root
    files, omitted = choose(root, private)
    note_omissions(application, omitted)
    if sum(file.stat().st_size for file in files) > MAX_SIZE:
        largest = max(files, key=lambda file: file.stat().st_size).relative_to(root)
        raise BuildError(
            f"the application has more than {MAX_SIZE >> 20} MiB of files to bundle; the largest is {largest}. "
            "List large data in .gitignore, and grant its directory with `dirs` in jobq.toml"
        )

    contents = {file.relative_to(root).as_posix(): file.read_bytes() for file in files}
    for handler in handlers:
        if handler.file not in contents:
            raise BuildError(f"{handler.file} can't be bundled, because Git ignores it or handlers may write to it")
    return contents


def note_omissions(application: Application, omitted: list[Path]) -> None:
    """Names the paths that the last build didn't omit. A handler that lists their directory would silently skip them."""
    record = application.state_dir / "omitted.json"
    known = set(json.loads(record.read_text())) if record.exists() else set()
    paths = [path.relative_to(application.root).as_posix() + "/" * path.is_dir() for path in omitted]
    if new := [path for path in paths if path not in known]:
        listed = ", ".join(new[:MAX_LISTED])
        if len(new) > MAX_LISTED:
            listed += f" and {len(new) - MAX_LISTED} more, which {record.relative_to(application.root)} lists"
        remedy = "To bundle one of these paths, remove its rule from .gitignore, or add `!PATH`"
        print(f"note: handlers won't see {listed}. {remedy}", file=sys.stderr)
    partial = record.with_suffix(".partial")
    partial.write_text(json.dumps(paths, indent=2))
    partial.replace(record)


def choose(root: Path, private: list[Path]) -> Choice:
    """Chooses among the files below `root`, without those in `private`."""
    hidden = identities(private) - identities([root, *root.resolve().parents])
    files = []
    omitted = []
    outer_rules = [(root, EXCLUDED), *inherited_rules(root)]
    top_rules = outer_rules + rules_of(root)

    def walk(directory: Path, rules: Rules, ancestors: set[Path]) -> None:
        rules = rules + rules_of(directory)
        ancestors = ancestors | {directory.resolve()}
        for path in sorted(directory.iterdir()):
            target = path.resolve()
            is_tooling = is_ignored(path, [(root, TOOLING)]) or os.path.exists(path / "pyvenv.cfg")
            # The walk has already checked the parents, unless a link leads elsewhere.
            unchecked = [target, *target.parents] if path.is_symlink() else [target]
            is_private = not hidden.isdisjoint(identities(unchecked))
            if is_tooling or is_private or target in ancestors:
                continue
            if is_ignored(path, rules):
                omitted.append(path)
                continue
            # A link doesn't make an omitted file acceptable.
            if path.is_symlink() and is_ignored(target if target.is_relative_to(root) else root / target.name, top_rules):
                continue
            if path.is_dir():
                walk(path, rules, ancestors)
            elif path.is_file():
                files.append(path)

    walk(root, outer_rules, set())
    return Choice(files, omitted)


def identities(paths: list[Path]) -> set[tuple[int, int]]:
    """Returns the device and inode of each path that exists. Paths can't be compared if the file system ignores case."""
    found = [path.stat() for path in paths if os.path.exists(path)]
    return {(status.st_dev, status.st_ino) for status in found}


def named_in_settings(settings_file: Path | None) -> list[Path]:
    """Returns jobq.toml itself, and the files of the secrets that it names."""
    if settings_file is None:
        return []
    return [settings_file, *(settings_file.parent / path for path in secret_files(read_toml(settings_file)))]


def secret_files(settings: object) -> Iterator[str]:
    match settings:
        case {"file": str(path)}:
            yield path
        case dict():
            yield from secret_files(list(settings.values()))
        case list():
            for each in settings:
                yield from secret_files(each)


def rules_of(directory: Path) -> Rules:
    files = [file for file in (directory / ".git/info/exclude", directory / ".gitignore") if file.is_file()]
    return [(directory, GitIgnoreSpec.from_lines(file.read_text(encoding="utf-8").splitlines())) for file in files]


def inherited_rules(project: Path) -> Rules:
    """The rules of the directories above the project in its Git repository, unless they ignore the whole project."""
    rules: Rules = []
    directory = project
    while not (directory / ".git").exists():
        if directory == directory.parent:
            return []
        directory = directory.parent
        rules = rules_of(directory) + rules
    return [] if is_ignored(project / "pyproject.toml", rules) else rules


def is_ignored(path: Path, rules: Rules) -> bool:
    for directory, spec in reversed(rules):
        verdict = spec.check_file(path.relative_to(directory).as_posix() + "/" * path.is_dir()).include
        if verdict is not None:
            return verdict
    return False
