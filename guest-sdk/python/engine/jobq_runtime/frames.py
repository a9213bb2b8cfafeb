"""Formats the frames of a stack for the author of a script."""

from types import CodeType

from .files import archive

MAX_FRAMES = 10


def frame_line(code: CodeType, line: int) -> str:
    return f"    at {code.co_name} ({shown(code.co_filename)}:{line})"


def is_shown(code: CodeType) -> bool:
    return code.co_filename.startswith(archive.PROJECT) or archive.is_library(code.co_filename)


def shown(path: str) -> str:
    """Returns a path relative to the application, or to the directory of the packages."""
    for directory in (archive.PROJECT, archive.DEPENDENCIES, archive.PACKAGES):
        path = path.removeprefix(f"{directory}/")
    return path
