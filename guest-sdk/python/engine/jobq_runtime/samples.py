"""Tells the host which line is running, so that it can say where the time or the fuel ran out.

The stack is sampled when a call blocks, and at a signal that `builder/component/sampling.py` makes the interpreter raise.
"""

import signal
import sys
from types import FrameType

import _libc_hooks
from wit_world.imports import trace

from .files import archive
from .frames import MAX_FRAMES, frame_line, is_shown


def report_computation(number: int, frame: FrameType | None) -> None:
    try:
        if lines := describe(frame):
            trace.report("\n".join(lines))
    except RecursionError:
        # The script is close to the limit, and mustn't fail because of this.
        pass


def begin_wait() -> None:
    """Samples a call that is about to block. The sample is empty while an `async` handler awaits."""
    lines = describe(sys._getframe())
    trace.report("\n".join(lines))


def end_wait() -> None:
    """Clears the sample, so that a later timeout doesn't blame a wait that is over."""
    trace.report("")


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
    signal.signal(signal.SIGPROF, report_computation)
    _libc_hooks.callbacks.update(begin_wait=begin_wait, end_wait=end_wait)
