"""Prepares the interpreter during the build. The order matters: each layer is replaced before its users are loaded."""

import gc
import io
import sys
from datetime import datetime

import jobq_interpreter

from .files.archive import PROJECT, files


def before_the_project(native_modules: dict[str, str]) -> None:
    from . import environment
    from .net import readiness, sockets, tls

    environment.reset()
    sockets.install()
    readiness.install()
    sys.modules["_ssl"] = tls

    from . import attempt, c_library, key_derivation, logs, lost_work, shutdown, threads
    from .imports import assumptions, native

    shrink_buffers()
    c_library.install()
    key_derivation.install()
    logs.install()
    lost_work.install()
    shutdown.install()
    threads.install()
    native.install(native_modules)
    jobq_interpreter.run_attempt = attempt.run
    # Loads what the first call of these would, which costs more than a small attempt.
    datetime.strptime("2026", "%Y")
    "é".encode("idna")
    assumptions.runtime_modules.update(sys.modules)
    # Not earlier, or a module of the project could take the place of a standard one in the SDK.
    sys.path.remove(PROJECT)
    sys.path.insert(0, PROJECT)


def shadowed_files() -> list[str]:
    """The modules of the project that can't be imported, because the SDK has loaded another of the same name."""
    names = sorted(sys.modules.keys() & sys.stdlib_module_names)
    candidates = (f"{name}{suffix}" for name in names for suffix in (".py", "/__init__.py"))
    return [path for path in candidates if f"{PROJECT}/{path}" in files]


def shrink_buffers() -> None:
    """Each connection gets these buffers. Natively their unused pages are free, but here they count as memory."""
    from asyncio import sslproto

    io.DEFAULT_BUFFER_SIZE = 8 << 10
    sslproto.SSLProtocol.max_size = 32 << 10


def after_the_project() -> None:
    from . import warm_up

    warm_up.run()
    jobq_interpreter.namespace.clear()
    # What was made so far is never collected, so that a collection doesn't touch all of its memory.
    gc.collect()
    gc.freeze()
