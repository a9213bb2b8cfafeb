"""Decides which of the other handlers and of the tests a bundle needs. Saving one of the rest doesn't change it.

A library may import any shared module by a name that it derives itself, as Django does. Every bundle therefore has all
of those, and whatever they may import.
"""

import ast
import re
import warnings
from collections.abc import Iterator
from functools import cache
from pathlib import PurePosixPath

from application import Handler

# Code that imports one of these modules, or uses one of these names, may import anything.
IMPORTING_MODULES = {"importlib", "pkgutil", "runpy"}
IMPORTING_NAMES = {"__import__", "__package__", "eval", "exec", "import_module"}
# These parts of importlib only read the files of a package.
READERS = {("importlib", "metadata"), ("importlib", "resources")}

# The parts of a dotted name.
Name = tuple[str, ...]


class EntryPoints:
    """The handlers, including external ones, and the tests among `files`. `handler` is any one of the handlers."""

    def __init__(self, files: dict[str, bytes], handler: Handler) -> None:
        self._files = files
        self._handler_dir = PurePosixPath(handler.file).parent
        self._handler_package = tuple(handler.module.split(".")[:-1])
        sources = {path for path in files if path.endswith(".py")}
        self._names = {path: PurePosixPath(path).with_suffix("").parts for path in sources if self._is_entry_point(path)}
        self._shared = sources - self._names.keys()
        words = IMPORTING_MODULES | IMPORTING_NAMES | {name[-1] for name in self._names.values()} | set(self._handler_package)
        self._mention = re.compile(rb"\b(?:%b)\b" % b"|".join(re.escape(word.encode()) for word in words))
        self._imported_by = cache(self._find_imported_by)
        # One "path:line" for each shared module that may import every handler. `unneeded_by` fills this set.
        self.importing_places: set[str] = set()

    def unneeded_by(self, handler: Handler) -> set[str]:
        needed = {handler.file, *self._shared}
        pending = list(needed)
        while pending:
            found = self._imported_by(pending.pop()) - needed
            needed |= found
            pending += found
        return self._names.keys() - needed

    def _is_entry_point(self, path: str) -> bool:
        file = PurePosixPath(path)
        is_handler = file.parent == self._handler_dir and not file.name.startswith("_")
        return is_handler or is_test(file.stem)

    def _find_imported_by(self, path: str) -> set[str]:
        """Returns the entry points that a file may import."""
        # Parsing every file of a large application would take seconds.
        if not self._mention.search(self._files[path]) and not PurePosixPath(path).is_relative_to(self._handler_dir):
            return set()
        try:
            with warnings.catch_warnings(action="ignore"):
                nodes = list(ast.walk(ast.parse(self._files[path])))
        except (MemoryError, RecursionError, SyntaxError, ValueError):
            # The engine's Python may be newer than this one, and accept the file.
            return set(self._names)

        names = set()
        for node in nodes:
            found = {*imported_names(node, path), *quoted_names(node, self._handler_package)}
            if calls_importer(node) or any(map(is_importer, found)) or any(map(self._may_be_any_handler, found)):
                if path in self._shared:
                    self.importing_places.add(f"{path}:{node.lineno}")
                return set(self._names)
            names |= found
        return {entry for entry, file in self._names.items() if any(leads_to(name, file) for name in names)}

    def _may_be_any_handler(self, name: Name) -> bool:
        """Whether `name` is the handlers' package, or an incomplete name in it such as `jobs.*` or "jobs.send_"."""
        if not self._handler_package:
            return False
        for package in (self._handler_package, self._handler_dir.parts):
            if name[: len(package)] == package:
                return name == package or not self._has_member(name[len(package)])
        return False

    def _has_member(self, name: str) -> bool:
        stem = f"{self._handler_dir}/{name}"
        return f"{stem}.py" in self._files or any(path.startswith(f"{stem}/") for path in self._shared)


def imported_names(node: ast.AST, path: str) -> Iterator[Name]:
    if isinstance(node, ast.Import):
        for alias in node.names:
            yield tuple(alias.name.split("."))
    if isinstance(node, ast.ImportFrom):
        start = PurePosixPath(path).parts[: -node.level] if node.level else ()
        module = node.module.split(".") if node.module else []
        for alias in node.names:
            yield (*start, *module, alias.name)


def quoted_names(node: ast.AST, package: Name) -> Iterator[Name]:
    """Yields what a library may import from a string: a name in `package`, such as "jobs.invoice:handle", or a test."""
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        name = tuple(re.split(r"[.:/]", node.value))
        if name[: len(package)] == package:
            yield name
        for part in name:
            if is_test(part):
                yield (part,)


def is_test(module: str) -> bool:
    """Whether test runners would collect the module. It may still be application code, such as `ab_test`."""
    return module in ("conftest", "tests") or module.startswith("test_") or module.endswith("_test")


def is_importer(name: Name) -> bool:
    return name[0] in IMPORTING_MODULES and name[:2] not in READERS


def calls_importer(node: ast.AST) -> bool:
    if isinstance(node, ast.Attribute):
        return node.attr == "import_module"
    return isinstance(node, ast.Name) and node.id in IMPORTING_NAMES


def leads_to(name: Name, file: Name) -> bool:
    """Whether `name` is the module in `file`, or one of its members, with any of the file's directories in `sys.path`."""
    return any(name[: len(file) - start] == file[start:] for start in range(len(file)))
