"""Prepares the interpreter while the engine is built. Each layer is replaced before its users are loaded."""

import gc
import importlib
import io
import sys
from datetime import datetime

import _libc_hooks
import jobq_interpreter

# Modules that many handlers import. In the engine's own memory they cost an attempt nothing, unlike in a snapshot.
COMMON_MODULES = """
    base64 csv dataclasses decimal email.message email.policy gzip hashlib hmac html http.client importlib.metadata
    importlib.resources pathlib secrets statistics string textwrap urllib.request uuid
""".split()


def run(extension_modules: list[str]) -> None:
    from . import memory_maps, sealed
    from .net import readiness, sockets, tls

    sealed.install()
    sockets.install()
    readiness.install()
    sys.modules["_ssl"] = tls
    sys.modules["mmap"] = memory_maps

    from . import c_library, environment, event_loop, extensions, iconv, key_derivation, local_time, logs, lost_work
    from . import samples, shutdown, threads
    from .files import permissions
    from .sqlite import connection as sqlite

    shrink_buffers()
    for layer in (c_library, local_time, environment, permissions, sqlite):
        layer.install()
    for layer in (event_loop, iconv, key_derivation, logs, lost_work, samples, shutdown, threads):
        layer.install()
    extensions.install(extension_modules)

    from . import exports, warm_up
    from .script import assumptions

    jobq_interpreter.runtime = exports
    for name in COMMON_MODULES:
        importlib.import_module(name)
    # Loads what the first call of these would, which costs more than a small attempt.
    datetime.strptime("2026", "%Y")
    "é".encode("idna")
    warm_up.run()
    assumptions.engine_modules.update(sys.modules)

    # A bundle adds to these directories.
    sys.path_importer_cache.clear()
    jobq_interpreter.namespace.clear()
    # What was made so far is never collected, so that a collection doesn't touch all of its memory.
    gc.collect()
    gc.freeze()
    # New objects would otherwise be scattered over hundreds of pages, each of which an attempt has to copy and reset.
    _libc_hooks.fill_heap_gaps()


def shrink_buffers() -> None:
    """Each connection gets these buffers. Natively their unused pages are free, but here they count as memory."""
    from asyncio import sslproto

    io.DEFAULT_BUFFER_SIZE = 8 << 10
    sslproto.SSLProtocol.max_size = 32 << 10
