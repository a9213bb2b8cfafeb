"""Chooses the files of an application that its bundles contain: its .py files, and the data files that it declares."""

import json
import os
from collections import Counter, defaultdict
from collections.abc import Iterator
from pathlib import Path

from application import Application, Handler
from errors import BuildError, read_toml
from ignored import is_ignored
from notes import Notes
from pathspec import PathSpec

# In bytes. Every bundle has its own copy of the files, and a daemon keeps its bundles in memory.
MAX_SIZE = 64 << 20

# A longer list of paths is summarised by directory.
MAX_LISTED = 10


def read(
    application: Application, handlers: list[Handler], private: list[Path], database: Path | None, notes: Notes
) -> dict[str, bytes]:
    """Returns the contents of the files, by their paths relative to the application."""
    root = application.root
    tree = Tree(root, private, database)
    matches = {pattern: matching(pattern, tree.files) for pattern in declared_patterns(application.manifest)}
    sources = {name for name in tree.files if name.endswith(".py")}
    data = set().union(*matches.values()) - sources
    packed = sorted(sources | data)
    undeclared = set(tree.files).difference(packed)
    summarise(data, {"not in `tool.jobq.data` of pyproject.toml": undeclared, **tree.omitted}, notes)

    for handler in handlers:
        if handler.file not in sources:
            raise BuildError(f"{handler.file} can't be bundled; the note above says why")
    for pattern, names in matches.items():
        if not names:
            raise BuildError(
                f"`{pattern}` in `tool.jobq.data` matches no file that can be bundled: correct it or remove it. "
                "To give a handler a hidden, ignored or secret file, use `secrets` or `dirs` in jobq.toml"
            )
    check_size(root, packed)

    # `jobq dev` watches these files, whatever their names.
    (application.state_dir / "packed.json").write_text(json.dumps(packed))
    return {name: (root / name).read_bytes() for name in packed}


def declared_patterns(manifest: Path) -> list[str]:
    match read_toml(manifest).get("tool", {}).get("jobq"):
        case None:
            return []
        case {"data": list(patterns), **others} if not others and all(isinstance(each, str) and each for each in patterns):
            return patterns
    raise BuildError('`[tool.jobq]` in pyproject.toml takes only `data`, a list of patterns such as ["templates/*.html"]')


def matching(pattern: str, names: list[str]) -> set[str]:
    # Without the slash, `*.json` would match in every directory, as it does in a .gitignore.
    anchored = "/" + pattern.removeprefix("./")
    try:
        return set(PathSpec.from_lines("gitignore", [anchored]).match_files(names))
    except ValueError:
        raise BuildError(f"`{pattern}` in `tool.jobq.data` isn't a valid pattern") from None


def check_size(root: Path, names: list[str]) -> None:
    sizes = {name: (root / name).stat().st_size for name in names}
    if sum(sizes.values()) > MAX_SIZE:
        raise BuildError(
            f"the application has more than {MAX_SIZE >> 20} MiB of files to bundle; the largest is {max(sizes, key=sizes.get)}. "
            "Remove large data from `tool.jobq.data`, and grant its directory with `dirs` in jobq.toml"
        )


def summarise(data: set[str], omitted: dict[str, set[str]], notes: Notes) -> None:
    notes.show(f"note: data files in the bundles: {listed(data) or 'none'}")
    lines = [f"\n  {reason}: {listed(names)}" for reason, names in omitted.items() if names]
    notes.show(f"note: left out of the bundles:{''.join(lines)}")


def listed(names: set[str]) -> str:
    if len(names) <= MAX_LISTED:
        return ", ".join(sorted(names))
    counts = Counter(name.partition("/")[0] for name in names)
    entries = set()
    for name in names:
        top = name.partition("/")[0]
        entries.add(name if counts[top] == 1 else f"{top}/ ({counts[top]} paths)")
    return ", ".join(sorted(entries))


class Tree:
    """The paths below an application's directory, relative to it."""

    def __init__(self, root: Path, private: list[Path], database: Path | None) -> None:
        # The files that a bundle may contain.
        self.files: list[str] = []
        # The other files and directories, by the reason.
        self.omitted: dict[str, set[str]] = defaultdict(set)
        self._root = root
        self._private = {identity(path) for path in private if path.exists()}
        self._database = database and database.resolve()
        self._walk(root, "", {root})

    def _walk(self, directory: Path, prefix: str, ancestors: set[Path]) -> None:
        for path in sorted(directory.iterdir()):
            # This is a broken link.
            if not path.exists():
                continue
            name = prefix + path.name + ("/" if path.is_dir() else "")
            target = path.resolve()
            # These files come and go while a daemon runs, so they aren't even listed.
            if self._belongs_to_database(target):
                continue
            reason = self._reason_to_omit(path)
            if reason is None and path.is_symlink():
                reason = self._reason_to_omit_target(target)

            if reason is not None:
                self.omitted[reason].add(name)
            elif path.is_file():
                self.files.append(name)
            elif path.is_dir() and target not in ancestors:
                self._walk(target, name, ancestors | {target})

    def _belongs_to_database(self, path: Path) -> bool:
        """Whether `path` is the queue's database, or a file beside it such as `jobq.db-wal` or a daemon's lock file."""
        if self._database is None or path.parent != self._database.parent:
            return False
        return f"{path.name}-".startswith(f"{self._database.name}-")

    def _reason_to_omit(self, path: Path) -> str | None:
        if path.name.startswith("."):
            return "hidden"
        # A bundle has its own bytecode there, and Python's could be that of an ignored file.
        if path.name == "__pycache__":
            return "bytecode"
        if identity(path) in self._private:
            return "jobq's settings, secrets and output"
        if os.path.exists(path / "pyvenv.cfg"):
            return "virtual environments"
        if is_ignored(path, self._root):
            return "ignored by Git"
        return None

    def _reason_to_omit_target(self, target: Path) -> str | None:
        if not target.is_relative_to(self._root):
            return "links out of the application"
        path = self._root
        for part in target.relative_to(self._root).parts:
            path /= part
            if reason := self._reason_to_omit(path):
                return reason
        return None


def identity(path: Path) -> tuple[int, int]:
    """Returns the device and inode. Paths can't be compared if the file system ignores case."""
    status = path.stat()
    return status.st_dev, status.st_ino


def named_in_settings(settings_file: Path | None) -> list[Path]:
    """Returns jobq.toml itself, and the files of the secrets that it names."""
    if settings_file is None:
        return []
    return [settings_file, *(settings_file.parent / path for path in secret_files(read_toml(settings_file)))]


def secret_files(settings: object) -> Iterator[str]:
    match settings:
        case {"file": str(path)} | {"cert": str(), "key": str(path)}:
            yield path
        case dict():
            yield from secret_files(list(settings.values()))
        case list():
            for each in settings:
                yield from secret_files(each)
