"""Checks JavaScript and TypeScript with ESLint and tsc. JavaScript has its types in JSDoc comments."""

import shutil
from collections.abc import Iterator
from pathlib import Path

from commands import complaints, output
from kinds import is_test
from tree import COPY, group, nearest

TOOLS = Path("tools/lint")
SDK = Path("guest-sdk/js/sdk")


def check(files: list[Path]) -> Iterator[str]:
    install(TOOLS)
    # Projects find the types of Node, and of libraries that ship none, in a directory above them.
    types = COPY / "node_modules/@types"
    if not types.is_symlink():
        types.parent.mkdir(exist_ok=True)
        types.symlink_to(Path("..", TOOLS, "node_modules/@types"))

    files = [with_suffix(file) for file in files]
    # A warning is also what ESLint gives for a file that its configuration doesn't cover.
    options = ["--config=tools/lint/eslint.config.js", "--max-warnings=0"]
    yield complaints("node", TOOLS / "node_modules/eslint/bin/eslint.js", *options, *files, cwd=COPY)

    sources = [file for file in files if not is_test(file)]
    for package, modules in group(sources, lambda file: nearest(file, "package.json")).items():
        install(SDK)
        if package:
            install(package.parent)
        for settings, project in group(modules, lambda file: nearest(file, "tsconfig.json")).items():
            yield complaints("node", TOOLS / "check-types.js", settings or TOOLS / "tsconfig.json", *project, cwd=COPY)


def with_suffix(file: Path) -> Path:
    """Both tools choose a parser by the suffix, so a script without one gets it."""
    if file.suffix:
        return file
    shutil.copy(COPY / file, COPY / file.with_suffix(".js"))
    return file.with_suffix(".js")


def install(package: Path) -> None:
    """Installs a package's dependencies, unless its manifest and lock file are as they were the last time."""
    directory = COPY / package
    lock = directory / "package-lock.json"
    wanted = (directory / "package.json").read_text() + (lock.read_text() if lock.exists() else "")
    stamp = directory / "node_modules/.installed"
    if stamp.exists() and stamp.read_text() == wanted:
        return
    command = ["ci"] if lock.exists() else ["install", "--no-package-lock"]
    output("npm", *command, "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund", cwd=directory)
    stamp.parent.mkdir(exist_ok=True)
    stamp.write_text(wanted)
