"""Compiles a script, with a pause if there is a plan."""

import ast
import marshal
import sys
import warnings
from types import CodeType
from typing import NamedTuple

from .. import extensions
from ..files import archive
from . import bundle
from .errors import LoadError
from .plan import Plan

# The global through which a script pauses. A call stack can't be part of a snapshot, but a suspended coroutine can.
PAUSE = "__jobq_pause__"


class Script(NamedTuple):
    contents: bundle.Contents
    code: CodeType
    plan: Plan | None

    def encode(self) -> bytes:
        return marshal.dumps((tuple(self.contents), self.code, self.plan and self.plan.encode()))

    @classmethod
    def decode(cls, data: bytes) -> Script:
        contents, code, plan = marshal.loads(data)
        return cls(bundle.Contents(*contents), code, plan and Plan.decode(plan))

    def mount(self) -> None:
        mount(self.contents)


def mount(contents: bundle.Contents) -> None:
    """Makes the script's files available for opening and importing."""
    archive.mount_groups(bundle.read, contents.groups)
    if contents.import_paths:
        # A bundle has only its own dependencies, because some libraries behave differently if they find lxml or Pillow.
        sys.path[:] = [*contents.import_paths, archive.STANDARD_LIBRARY, archive.DEPENDENCIES]
    sys.argv[:] = [contents.path]
    extensions.left_out.update(contents.left_out)


def compile_script(file_name: str, encoded_plan: bytes | None) -> Script:
    contents = bundle.contents_of(file_name)
    mount(contents)
    plan = encoded_plan and Plan.decode(encoded_plan)
    tree = parse(contents.path)
    flags = 0
    if plan and plan.line > 0:
        insert_pause(tree, plan.line)
        flags = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
    return Script(contents, compile(tree, contents.path, "exec", flags, dont_inherit=True), plan)


def parse(path: str) -> ast.Module:
    try:
        with warnings.catch_warnings(action="ignore"):
            return ast.parse(archive.content_of(path), path)
    except (MemoryError, RecursionError):
        raise LoadError("it is nested too deeply to be parsed") from None


def insert_pause(tree: ast.Module, line: int) -> None:
    """Pauses before the statement that has `line`, or at the end if there is none."""
    position = sum(statement.end_lineno < line for statement in tree.body)
    position = max(position, preamble_length(tree))
    pause = ast.Expr(ast.Await(ast.Name(PAUSE)), lineno=line, end_lineno=line, col_offset=0, end_col_offset=0)
    tree.body.insert(position, ast.fix_missing_locations(pause))


def preamble_length(tree: ast.Module) -> int:
    """Counts the statements that have to come first: the docstring, and imports from `__future__`."""
    has_docstring = ast.get_docstring(tree) is not None
    return has_docstring + sum(isinstance(node, ast.ImportFrom) and node.module == "__future__" for node in tree.body)
