"""Tells the host where the script is computing, so that it can say where the time or the fuel ran out.

`builder/component/sampling.py` makes the interpreter raise the signal.
"""

import signal
from types import FrameType

from wit_world.imports import trace

from .files import archive
from .script.errors import MAX_FRAMES, frame_line, is_shown


def report(number: int, frame: FrameType | None) -> None:
    try:
        if lines := describe(frame):
            trace.report("\n".join(lines))
    except RecursionError:
        # The script is close to the limit, and mustn't fail because of this.
        pass


def describe(frame: FrameType | None) -> list[str]:
    """Keeps only the innermost frame of a library, because the others could crowd out those of the project."""
    lines = []
    while frame and len(lines) < MAX_FRAMES:
        code = frame.f_code
        if code.co_filename.startswith(archive.PROJECT) or (not lines and is_shown(code)):
            lines.append(frame_line(code, frame.f_lineno))
        frame = frame.f_back
    return lines


def install() -> None:
    signal.signal(signal.SIGPROF, report)
