"""Serves the embedded files read-only through `open` and `os`, and thereby through pathlib, importlib and the rest.

This module runs before imports work, so it can use only modules that are built in or already loaded.
"""

import errno
import functools
import io
import os
import stat
import sys
import weakref
from importlib.machinery import SourcelessFileLoader

import _libc_hooks

from .archive import (
    PACKAGES,
    PROJECT,
    ROOTS,
    STANDARD_LIBRARY,
    content_of,
    directories,
    is_directory,
    is_file,
    size_of,
)

# The modification time of embedded files: 2020-01-01. The zip format can't store the Unix epoch.
MODIFIED = 1_577_836_800

READ_ONLY = "Embedded files are read-only; write to /tmp or to a granted directory"
NOT_EMBEDDED = "No such file or directory (a relative path leads to the files of the script's bundle)"

WRITE_FLAGS = os.O_WRONLY | os.O_CREAT | os.O_TRUNC

# The functions of `os` that change files, with the positions of the paths that they change.
MUTATORS = {
    **dict.fromkeys(["chmod", "mkdir", "remove", "rmdir", "truncate", "unlink", "utime"], slice(0, 1)),
    **dict.fromkeys(["link", "rename", "replace"], slice(0, 2)),
    "symlink": slice(1, 2),
}

host_open, host_os_open, host_chdir, host_getcwd = io.open, os.open, os.chdir, os.getcwd

# The working directory, or None while it is one of the host.
working_directory: str | None = PROJECT
# The host's files that were opened for writing.
written_files: weakref.WeakSet[io.IOBase] = weakref.WeakSet()
# Set while a script is loaded: called with each path that is about to be read from the host.
before_host_read = None


def locate(path, dir_fd=None) -> str | None:
    """Returns the normalized path if it is in the embedded tree, and None if it is the host's."""
    if isinstance(path, int) or not (path := os.fsdecode(path)):
        return None
    if not path.startswith("/"):
        if working_directory is None or dir_fd is not None:
            return None
        path = f"{working_directory}/{path}"
    path = os.path.normpath(path)
    return path if f"{path}/".startswith(ROOTS) else None


def error_for(location: str, path) -> OSError:
    """Explains why `location` isn't the file or the directory that it was taken for."""
    code = errno.EISDIR if is_directory(location) else errno.ENOTDIR if is_file(location) else errno.ENOENT
    unlisted = code == errno.ENOENT and location.startswith(PROJECT)
    return OSError(code, NOT_EMBEDDED if unlisted else os.strerror(code), os.fspath(path))


def reader(host_function, embedded_function, default_path=None):
    def call(path=None, *args, **options):
        path = default_path if path is None else path
        if location := locate(path, options.get("dir_fd")):
            return embedded_function(location, path)
        if path in ("", b""):
            # The C library takes it for the working directory.
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), path)
        if before_host_read:
            before_host_read(path)
        return host_function(path, *args, **options)

    return call


def mutator(host_function, changed: slice):
    def call(*args, **options):
        if not any(options.get(name) is not None for name in ("dir_fd", "src_dir_fd", "dst_dir_fd")):
            for path in [*args[changed], *(options[name] for name in ("path", "dst") if name in options)]:
                if locate(path):
                    raise OSError(errno.EROFS, READ_ONLY, os.fspath(path))
        return host_function(*args, **options)

    return call


def status(location: str, path) -> os.stat_result:
    if is_file(location):
        mode, size = stat.S_IFREG | 0o644, size_of(location)
    elif is_directory(location):
        mode, size = stat.S_IFDIR | 0o755, 0
    else:
        raise error_for(location, path)
    times = [MODIFIED] * 3 + [float(MODIFIED)] * 3 + [MODIFIED * 10**9] * 3
    return os.stat_result((mode, abs(hash(location)), 0, 1, 0, 0, size, *times))


def list_directory(location: str, path) -> list:
    if not is_directory(location):
        if not os.path.isabs(path) and not is_file(location):
            warn_about_missing_directory(os.fsdecode(path))
        raise error_for(location, path)
    return list(map(os.fsencode, directories[location]) if isinstance(path, bytes) else directories[location])


def warn_about_missing_directory(path: str) -> None:
    """`glob` and `os.walk` swallow the error, and the host never sees the path, so it can't log a denial."""
    remedy = "to read the host's files, grant their directory in `dirs` and use its absolute `guest` path"
    print(f"warning: cannot list `{path}`: {NOT_EMBEDDED}; {remedy}", file=sys.stderr)


def read_link(location: str, path):
    status(location, path)
    raise OSError(errno.EINVAL, os.strerror(errno.EINVAL), os.fspath(path))


def access(host_function):
    def call(path, mode, **options):
        if location := locate(path, options.get("dir_fd")):
            return not mode & os.W_OK and (is_directory(location) or (is_file(location) and not mode & os.X_OK))
        if not os.fspath(path) or not host_function(path, mode, **options):
            return False
        # The C library takes every file to be executable.
        return not mode & os.X_OK or bool(os.stat(path, dir_fd=options.get("dir_fd")).st_mode & stat.S_IXUSR)

    return call


class Entry:
    """An `os.DirEntry` of an embedded directory."""

    def __init__(self, location: str, path, name) -> None:
        self._location = f"{location}/{os.fsdecode(name)}"
        self.name = name
        self.path = os.path.join(path, name)

    def __fspath__(self):
        return self.path

    def inode(self) -> int:
        return self.stat().st_ino

    def is_dir(self, *, follow_symlinks=True) -> bool:
        return is_directory(self._location)

    def is_file(self, *, follow_symlinks=True) -> bool:
        return is_file(self._location)

    def is_symlink(self) -> bool:
        return False

    is_junction = is_symlink

    def stat(self, *, follow_symlinks=True) -> os.stat_result:
        return status(self._location, self.path)


class Entries:
    """What `os.scandir` returns for an embedded directory."""

    def __init__(self, location: str, path) -> None:
        self._entries = (Entry(location, path, name) for name in list_directory(location, path))

    def __iter__(self):
        return self

    def __next__(self) -> Entry:
        return next(self._entries)

    def __enter__(self):
        return self

    def __exit__(self, *_) -> None:
        self.close()

    def close(self) -> None:
        self._entries.close()


class Content(io.BytesIO):
    """The raw stream of an embedded file."""

    mode = "rb"


class NullDevice(io.RawIOBase):
    """/dev/null while a script is loaded, when it can't open the host's."""

    name = os.devnull

    def readable(self) -> bool:
        return True

    writable = readable

    def readinto(self, buffer) -> int:
        return 0

    def write(self, data) -> int:
        return memoryview(data).nbytes


def open_file(file, mode="r", buffering=-1, encoding=None, errors=None, newline=None, closefd=True, opener=None):
    writing = not set(mode).isdisjoint("wax+")
    if opener is None and (location := locate(file)):
        raw = Content(read_file(location, file, writing))
        raw.name = os.fspath(file)
        stream = io.BufferedReader(raw)
    elif file == os.devnull and before_host_read:
        stream = NullDevice()
    else:
        if before_host_read and not writing:
            before_host_read(file)
        stream = host_open(file, mode, buffering, encoding, errors, newline, closefd, opener)
        if writing:
            written_files.add(stream)
        return stream
    if "b" not in mode:
        stream = io.TextIOWrapper(stream, encoding, errors, newline)
        stream.mode = mode
    return stream


def open_descriptor(path, flags, mode=0o777, *, dir_fd=None) -> int:
    if location := locate(path, dir_fd):
        return open_copy(location, path, flags)
    return host_os_open(path, flags, mode, dir_fd=dir_fd)


def open_from_c(path: bytes, flags: int) -> int | None:
    """Returns a descriptor or a negative error number for an embedded file, and None for one of the host."""
    try:
        return open_copy(location, path, flags) if (location := locate(path)) else None
    except OSError as error:
        return -error.errno


def open_copy(location: str, path, flags: int) -> int:
    """Only the host has descriptors, so an embedded file is copied to an anonymous temporary file."""
    content = read_file(location, path, writing=bool(flags & WRITE_FLAGS))
    copy = f"/tmp/.{os.urandom(8).hex()}"
    with host_open(copy, "wb") as file:
        file.write(content)
    descriptor = host_os_open(copy, os.O_RDONLY)
    os.unlink(copy)
    return descriptor


def read_file(location: str, path, writing: bool) -> bytes:
    if writing:
        raise OSError(errno.EROFS, READ_ONLY, os.fspath(path))
    if not is_file(location):
        raise error_for(location, path)
    return content_of(location)


def read_bytecode(loader: SourcelessFileLoader, path: str) -> bytes:
    """The original uses `io.FileIO`, which bypasses `open`."""
    with open_file(path, "rb") as file:
        return file.read()


def change_directory(path) -> None:
    global working_directory
    if not (location := locate(path)):
        host_chdir(path)
    elif not is_directory(location):
        raise error_for(location, path)
    working_directory = location


def install() -> None:
    replacements = {
        io.open: open_file,
        os.open: open_descriptor,
        os.stat: reader(os.stat, status),
        os.lstat: reader(os.lstat, status),
        os.listdir: reader(os.listdir, list_directory, "."),
        os.scandir: reader(os.scandir, Entries, "."),
        os.readlink: reader(os.readlink, read_link),
        os.access: access(os.access),
        os.chdir: change_directory,
        os.getcwd: lambda: working_directory or host_getcwd(),
        os.getcwdb: lambda: os.fsencode(os.getcwd()),
        **{getattr(os, name): mutator(getattr(os, name), changed) for name, changed in MUTATORS.items()},
    }
    for original, function in replacements.items():
        # Like a built-in function, a staticmethod isn't bound when it is stored in a class.
        replace(original, staticmethod(functools.wraps(original)(function)))
    SourcelessFileLoader.get_data = read_bytecode
    _libc_hooks.callbacks["open_embedded"] = open_from_c
    sys.path[:] = [STANDARD_LIBRARY, PACKAGES]
    sys.path_importer_cache.clear()
    sys.dont_write_bytecode = True


def replace(original, replacement) -> None:
    """Replaces a function in all modules that have imported it, except for the runtime's own."""
    for module_name, module in sys.modules.items():
        if not module_name.startswith("jobq_runtime."):
            namespace = vars(module)
            namespace.update({name: replacement for name, value in namespace.items() if value is original})
    for supporting in (os.supports_dir_fd, os.supports_fd, os.supports_follow_symlinks):
        if original in supporting:
            supporting.add(replacement)
