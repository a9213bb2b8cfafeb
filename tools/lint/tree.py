"""The checkout's files, and the copy of them in the cache that the checks work on.

Resolving imports takes packages, lock files and copies of the SDKs beside the sources. The copy keeps them out of the
checkout. All paths of source files are relative, so they are valid in both.
"""

import filecmp
import os
import shutil
import tempfile
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import TypeVar

from commands import CACHE, CHECKOUT, output

COPY = CACHE / "tree"

# What is slow to make again, and is checked for staleness by whatever makes it.
KEPT = ("node_modules", "Cargo.lock", "guest-sdk/js/engine/vendor")

Key = TypeVar("Key")


def checkout_files() -> list[Path]:
    """Lists the files that no .gitignore excludes, committed or not. The checkout needn't have a repository."""
    with tempfile.TemporaryDirectory() as empty:
        output("git", "init", "--quiet", "--bare", empty, cwd=CHECKOUT)
        git = ["git", f"--git-dir={empty}", "--work-tree=."]
        listed = output(*git, "ls-files", "-z", "--others", "--exclude-per-directory=.gitignore", cwd=CHECKOUT)
    return [Path(name) for name in listed.split("\0") if name]


def update_copy(files: list[Path]) -> None:
    """Makes the copy equal to the checkout. Unchanged files keep their times, which the tools' caches depend on."""
    COPY.mkdir(parents=True, exist_ok=True)
    remove_stale(Path(), set(files))
    for file in files:
        if not os.path.lexists(COPY / file):
            (COPY / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(CHECKOUT / file, COPY / file, follow_symlinks=False)


def remove_stale(directory: Path, files: set[Path]) -> None:
    for name in os.listdir(COPY / directory):
        path = directory / name
        copy = COPY / path
        if path not in files and (name in KEPT or str(path) in KEPT):
            continue
        if copy.is_dir() and not copy.is_symlink():
            remove_stale(path, files)
            # If a file has replaced the directory, even what is normally kept has to go.
            if path in files or not any(copy.iterdir()):
                shutil.rmtree(copy)
        elif path not in files or not is_same_file(CHECKOUT / path, copy):
            copy.unlink()


def is_same_file(original: Path, copy: Path) -> bool:
    if original.lstat().st_mode != copy.lstat().st_mode:
        return False
    return original.readlink() == copy.readlink() if copy.is_symlink() else filecmp.cmp(original, copy, shallow=False)


def nearest(file: Path, *names: str) -> Path | None:
    """Returns the first file with one of these names in the directories above `file`, except the top one."""
    candidates = (directory / name for directory in file.parents[:-1] for name in names)
    return next((candidate for candidate in candidates if (CHECKOUT / candidate).exists()), None)


def group(files: Iterable[Path], key: Callable[[Path], Key]) -> dict[Key, list[Path]]:
    groups: dict[Key, list[Path]] = {}
    for file in files:
        groups.setdefault(key(file), []).append(file)
    return groups
