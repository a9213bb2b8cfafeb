"""File modes, which WASI doesn't have.

Files report the usual modes, unless the attempt has given them another. In /tmp, which only the attempt can see, a file
can have any mode, so that an archive records it. In a granted directory, a mode can only keep other users out.
"""

import errno
import functools
import os
import shutil
import stat
import tarfile

import _libc_hooks
from jobq.values.encoding import printable
from wit_world.imports import modes as host_modes
from wit_world.imports import scratch

from .. import sealed
from . import overlay

UMASK = 0o022

FILE_MODE = 0o644
DIRECTORY_MODE = 0o755

NO_MODES = (
    "A handler can't give a file in a granted directory the mode {:#o}. It can only take permissions away from other "
    "users, as with 0o600; to copy a file without its mode, use shutil.copyfile"
)

NO_MODES_AT = "A handler can't create a file with a mode relative to `dir_fd`. Pass the whole path instead"

ERRORS = {
    host_modes.Status.NOT_GRANTED: errno.EPERM,
    host_modes.Status.EXISTS: errno.EEXIST,
    host_modes.Status.NOT_FOUND: errno.ENOENT,
    host_modes.Status.DENIED: errno.EACCES,
}

# The modes that the attempt has set, by inode.
modes: dict[int, int] = {}

# The paths of the files that it has opened with a mode, by inode. The host can't change the mode of a descriptor.
paths: dict[int, str] = {}


def real_path(path, dir_fd: int | None = None) -> str | None:
    """Returns the path by which the host finds a file, if that is known."""
    if isinstance(path, int):
        return paths.get(os.fstat(path).st_ino)
    return printable(os.path.realpath(os.fsdecode(path))) if dir_fd is None else None


def is_scratch(real: str | None) -> bool:
    """Whether only this attempt can reach the path."""
    return real is not None and scratch.contains(real)


def is_private(path) -> bool:
    # While the instance is sealed, the operation itself fails, and counts as a use of the file system.
    return sealed.is_sealed or is_scratch(real_path(path))


def only_restricts(mode: int, usual: int) -> bool:
    return mode & ~usual == 0 and mode & stat.S_IRWXU == usual & stat.S_IRWXU


def refusal(path, mode: int) -> PermissionError:
    return PermissionError(errno.EPERM, NO_MODES.format(mode), path if isinstance(path, int) else os.fspath(path))


def failure(status: host_modes.Status, path) -> OSError:
    return OSError(ERRORS[status], os.strerror(ERRORS[status]), path if isinstance(path, int) else os.fspath(path))


def remember(status: os.stat_result, mode: int) -> None:
    modes[status.st_ino] = mode
    _libc_hooks.callbacks["permissions_of"] = modes.get


def chmod(path, mode: int, *, dir_fd: int | None = None, follow_symlinks: bool = True) -> None:
    status = os.stat(path, dir_fd=dir_fd, follow_symlinks=follow_symlinks)
    mode = stat.S_IMODE(mode)
    is_unchanged = mode == stat.S_IMODE(status.st_mode)
    real = None if stat.S_ISLNK(status.st_mode) or sealed.is_sealed else real_path(path, dir_fd)
    usual = DIRECTORY_MODE if stat.S_ISDIR(status.st_mode) else FILE_MODE
    if real is None or not (is_scratch(real) or only_restricts(mode, usual)):
        if is_unchanged:
            return
        raise refusal(path, mode)
    # A file that an earlier attempt has made private reports the usual mode, so the host is asked in any case.
    result = host_modes.set(real, mode)
    if result != host_modes.Status.DONE and not is_unchanged and not is_scratch(real):
        raise failure(result, path)
    if not is_unchanged:
        remember(status, mode)


def needs_mode(path, mode: int, usual: int, dir_fd: int | None) -> bool:
    """Whether a call of `open` or `mkdir` creates something with a mode of its own. The default of both is 0o777."""
    # While the instance is sealed, the operation itself fails, and counts as a use of the file system.
    is_usual = sealed.is_sealed or mode & ~UMASK in (usual, DIRECTORY_MODE)
    return not is_usual and not os.access(path, os.F_OK, dir_fd=dir_fd)


def create_in_grant(path, real: str | None, mode: int, usual: int) -> bool:
    """Has the host create a file or a directory with `mode`. Returns False if it is left to the ordinary call."""
    if is_scratch(real):
        return False
    if real is None:
        raise PermissionError(errno.EPERM, NO_MODES_AT, os.fspath(path))
    if not only_restricts(mode, usual):
        raise refusal(path, mode)
    result = host_modes.create(real, mode, usual == DIRECTORY_MODE)
    if result in (host_modes.Status.DONE, host_modes.Status.NOT_GRANTED):
        return result == host_modes.Status.DONE
    raise failure(result, path)


def opener(original):
    def open(path, flags, mode=0o777, *, dir_fd=None):
        if not (flags & os.O_CREAT and needs_mode(path, mode, FILE_MODE, dir_fd)):
            return original(path, flags, mode, dir_fd=dir_fd)
        mode &= ~UMASK
        real = real_path(path, dir_fd)
        try:
            is_created = create_in_grant(path, real, mode, FILE_MODE)
        except FileExistsError:
            if flags & os.O_EXCL:
                raise
            return original(path, flags, mode)
        descriptor = original(path, flags & ~os.O_EXCL if is_created else flags, mode)
        if not is_created:
            # A file in /tmp keeps its mode when it is moved to a granted directory.
            host_modes.set(real, mode)
        status = os.fstat(descriptor)
        remember(status, mode)
        paths[status.st_ino] = real
        return descriptor

    return open


def directory_maker(original):
    def mkdir(path, mode=0o777, *, dir_fd=None):
        if not needs_mode(path, mode, DIRECTORY_MODE, dir_fd):
            return original(path, mode, dir_fd=dir_fd)
        mode &= ~UMASK
        real = real_path(path, dir_fd)
        if not create_in_grant(path, real, mode, DIRECTORY_MODE):
            original(path, mode)
            host_modes.set(real, mode)
        remember(os.stat(path), mode)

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
            paths.pop(status.st_ino, None)

    return call


def mode_copier(original):
    """Makes `shutil` see that its source is private on the host, which `stat` alone doesn't tell."""

    def copy(src, dst, *, follow_symlinks=True):
        status = os.stat(src, follow_symlinks=follow_symlinks)
        if status.st_ino not in modes and not stat.S_ISLNK(status.st_mode) and (real := real_path(src)):
            mode = host_modes.get(real)
            usual = stat.S_IMODE(status.st_mode)
            if mode is not None and not mode & stat.S_IROTH:
                remember(status, (mode | stat.S_IRWXU) & usual)
        return original(src, dst, follow_symlinks=follow_symlinks)

    return copy


def install() -> None:
    replacements = {os.chmod: chmod, os.open: opener(os.open), os.mkdir: directory_maker(os.mkdir)}
    replacements |= {function: remover(function, 0) for function in (os.remove, os.rmdir, os.unlink)}
    replacements |= {function: remover(function, 1) for function in (os.rename, os.replace)}
    for original, function in replacements.items():
        overlay.replace(original, staticmethod(functools.wraps(original)(function)))
    shutil.copymode = functools.wraps(shutil.copymode)(mode_copier(shutil.copymode))
    shutil.copystat = functools.wraps(shutil.copystat)(mode_copier(shutil.copystat))
    # By default, it ignores a mode that can't be set.
    tarfile.TarFile.errorlevel = 2
