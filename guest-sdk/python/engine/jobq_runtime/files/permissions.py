"""File modes, which WASI doesn't have.

Files report the usual modes. In /tmp, which only the attempt can see, a file keeps any other mode that it is given, so
that an archive records it. Anywhere else, asking for another mode is an error.
"""

import errno
import functools
import os
import stat
import sys
import tarfile

import _libc_hooks
from jobq.values.encoding import printable
from wit_world.imports import scratch

from .. import sealed
from . import overlay

UMASK = 0o022

FILE_MODE = 0o644
DIRECTORY_MODE = 0o755

NO_MODES = (
    "A handler can't give a file in a granted directory the mode {:#o}. Leave the mode as it is, and set permissions on "
    "the host's directory; to copy a file without its mode, use shutil.copyfile"
)

# The modes that were set in /tmp, by inode.
modes: dict[int, int] = {}


def is_private(path, dir_fd: int | None = None) -> bool:
    """Whether only this attempt can reach the path."""
    if dir_fd is not None or isinstance(path, int):
        return False
    if sealed.is_sealed:
        # The operation itself then fails, and counts as a use of the file system.
        return True
    return scratch.contains(printable(os.path.realpath(os.fsdecode(path))))


def refusal(path, mode: int) -> PermissionError:
    return PermissionError(errno.EPERM, NO_MODES.format(mode), path if isinstance(path, int) else os.fspath(path))


def remember(status: os.stat_result, mode: int) -> None:
    modes[status.st_ino] = mode
    _libc_hooks.callbacks["permissions_of"] = modes.get


def chmod(path, mode: int, *, dir_fd: int | None = None, follow_symlinks: bool = True) -> None:
    status = os.stat(path, dir_fd=dir_fd, follow_symlinks=follow_symlinks)
    mode = stat.S_IMODE(mode)
    if mode == stat.S_IMODE(status.st_mode):
        return
    if not is_private(path, dir_fd):
        raise refusal(path, mode)
    remember(status, mode)


def is_unusual(mode: int, usual: int) -> bool:
    """Whether the caller of `open` or `mkdir` asks for a mode of its own. The default of both is 0o777.

    `tempfile` asks for a private one whatever the file is for, and its files are commonly moved to a granted directory.
    """
    return mode & ~UMASK not in (usual, DIRECTORY_MODE) and sys._getframe(2).f_globals.get("__name__") != "tempfile"


def opener(original):
    def open(path, flags, mode=0o777, *, dir_fd=None):
        if not (flags & os.O_CREAT and is_unusual(mode, FILE_MODE)) or os.access(path, os.F_OK, dir_fd=dir_fd):
            return original(path, flags, mode, dir_fd=dir_fd)
        if not is_private(path, dir_fd):
            raise refusal(path, mode)
        descriptor = original(path, flags, mode)
        remember(os.fstat(descriptor), mode & ~UMASK)
        return descriptor

    return open


def directory_maker(original):
    def mkdir(path, mode=0o777, *, dir_fd=None):
        if not is_unusual(mode, DIRECTORY_MODE) or os.access(path, os.F_OK, dir_fd=dir_fd):
            return original(path, mode, dir_fd=dir_fd)
        if not is_private(path, dir_fd):
            raise refusal(path, mode)
        original(path, mode)
        remember(os.stat(path), mode & ~UMASK)

    return mkdir


def remover(original, position: int):
    """Forgets the mode of a file that is removed or replaced, because a new file may get its inode."""

    def call(*args, **options):
        if not modes or len(args) <= position:
            return original(*args, **options)
        try:
            status = os.lstat(args[position], dir_fd=options.get("dir_fd", options.get("dst_dir_fd")))
        except OSError:
            return original(*args, **options)
        original(*args, **options)
        if status.st_nlink == 1 or stat.S_ISDIR(status.st_mode):
            modes.pop(status.st_ino, None)

    return call


def install() -> None:
    replacements = {os.chmod: chmod, os.open: opener(os.open), os.mkdir: directory_maker(os.mkdir)}
    replacements |= {function: remover(function, 0) for function in (os.remove, os.rmdir, os.unlink)}
    replacements |= {function: remover(function, 1) for function in (os.rename, os.replace)}
    for original, function in replacements.items():
        overlay.replace(original, staticmethod(functools.wraps(original)(function)))
    # By default, it ignores a mode that can't be set.
    tarfile.TarFile.errorlevel = 2
