"""Finds mistakes in the parts of a script that loading it doesn't run."""

import ast
import importlib.util
import re
import symtable
import sys
from collections.abc import Iterator
from typing import NamedTuple

from .. import extensions
from ..files import archive
from ..frames import shown
from ..sealed import NeedsAttempt
from . import compiler
from .errors import LoadError
from .program import NO_HANDLE


class Statement(NamedTuple):
    """An import statement."""

    node: ast.Import | ast.ImportFrom
    path: str
    # The package that a relative import starts from.
    package: str

    def modules(self) -> list[str]:
        """The names that may be modules. The first is one for certain."""
        if isinstance(self.node, ast.Import):
            return [alias.name for alias in self.node.names]
        module = importlib.util.resolve_name("." * self.node.level + (self.node.module or ""), self.package)
        return [module, *(f"{module}.{alias.name}" for alias in self.node.names)]

    def execute(self) -> None:
        exec(compile(ast.Module([self.node]), self.path, "exec"), {"__package__": self.package})


def run(script: compiler.Script) -> None:
    """Raises LoadError. This imports modules, so the instance must be discarded afterwards."""
    check_shadowing(script)
    tree = compiler.parse(script.contents.path)
    if not may_define_handle(tree, script.contents.path):
        raise LoadError(NO_HANDLE)
    for node in tree.body:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.name == "handle":
            check_imports_of_handle(node, script)


def check_shadowing(script: compiler.Script) -> None:
    """Natively, a module of the project takes the place of a standard one. Here, the engine may have loaded that."""
    for directory in script.contents.import_paths:
        for entry in archive.directories.get(directory, {}):
            name = entry.removesuffix(".py")
            path = source_of(name, [directory])
            if path and name in sys.modules and name != "jobq" and is_imported_by_project(name):
                raise LoadError(f"{shown(path)} has the name of a standard module that the engine uses; rename it")


def is_imported_by_project(name: str) -> bool:
    for group in list(archive.packed_groups):
        archive.unpack_group_of(group)
    statement = re.compile(rf"^\s*(from|import[\w\s.,]*?)\s{name}\b".encode(), re.MULTILINE)
    sources = [path for path in archive.files if path.startswith(archive.PROJECT) and path.endswith(".py")]
    return any(statement.search(archive.content_of(path)) for path in sources)


def may_define_handle(tree: ast.Module, path: str) -> bool:
    has_star_import = any(isinstance(node, ast.alias) and node.name == "*" for node in ast.walk(tree))
    return has_star_import or "handle" in symtable.symtable(archive.content_of(path), path, "exec").get_identifiers()


def check_imports_of_handle(handle: ast.AST, script: compiler.Script) -> None:
    """Top-level code may add to `sys.path` or `sys.modules`, so only missing native code is certain to be an error."""
    if not extensions.left_out:
        return
    for node in unconditional_imports(handle.body):
        try:
            Statement(node, script.contents.path, script.contents.module.rpartition(".")[0]).execute()
        except (Exception, NeedsAttempt) as error:
            if extensions.cause_of(error):
                raise LoadError from error


def import_remaining(script: compiler.Script) -> None:
    """Runs the top-level imports of libraries in the script, and in the project's modules that it imports.

    Raises ImportError or SyntaxError. This is for a script whose top-level code can't run to its end without an attempt.
    """
    contents = script.contents
    pending = [(contents.module, contents.path)]
    seen = {contents.module}
    while pending:
        module, path = pending.pop()
        package = module if path.endswith("/__init__.py") else module.rpartition(".")[0]
        for node in unconditional_imports(compiler.parse(path).body):
            statement = Statement(node, path, package)
            own = project_modules(statement.modules(), contents.import_paths)
            pending += [(name, source) for name, source in own.items() if name not in seen]
            seen.update(own)
            if not is_in_project(statement.modules()[0], contents.import_paths):
                import_library(statement)


def import_library(statement: Statement) -> None:
    try:
        statement.execute()
    except (ImportError, SyntaxError):
        raise
    except (Exception, NeedsAttempt):
        # The library may need something that the skipped code sets up.
        return


def project_modules(names: list[str], import_paths: list[str]) -> dict[str, str]:
    """Returns the source of each of these modules and their packages that the project has."""
    with_packages = [name.rsplit(".", depth)[0] for name in names for depth in range(name.count(".") + 1)]
    return {name: path for name in with_packages if (path := source_of(name, import_paths))}


def is_in_project(name: str, import_paths: list[str]) -> bool:
    is_package = any(archive.is_directory(f"{directory}/{name.replace('.', '/')}") for directory in import_paths)
    return is_package or source_of(name, import_paths) is not None


def source_of(name: str, import_paths: list[str]) -> str | None:
    stems = [f"{directory}/{name.replace('.', '/')}" for directory in import_paths]
    candidates = [f"{stem}{ending}" for stem in stems for ending in ("/__init__.py", ".py")]
    return next(filter(archive.is_file, candidates), None)


def unconditional_imports(body: list[ast.stmt]) -> Iterator[ast.Import | ast.ImportFrom]:
    for node in body:
        if isinstance(node, ast.Import | ast.ImportFrom):
            yield node
        if isinstance(node, ast.ClassDef):
            yield from unconditional_imports(node.body)
