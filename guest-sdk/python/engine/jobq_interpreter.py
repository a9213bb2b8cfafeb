"""The entry point for componentize-py: an interpreter without the runtime, which the builder loads through `Loader`."""

import json
import os
import sys
import traceback
import zipfile  # noqa: F401 - the runtime needs it before it can import anything

from componentize_py_types import Err
from wit_world import exports
from wit_world.imports import (  # noqa: F401 - the bindings can only be imported while componentize-py runs
    certificates,
    context,
    environment,
    http,
    instance_network,
    ip_name_lookup,
    log,
    monotonic_clock,
    network,
    outgoing_handler,
    poll,
    queue,
    reuse,
    scratch,
    source,
    streams,
    tcp,
    tcp_create_socket,
    tls,
    trace,
    workflow,
)


class Handler(exports.Handler):
    def handle(self, job):
        return runtime.handle(job)


class Script(exports.Script):
    def compile(self, file_name, plan):
        return runtime.compile(file_name, plan)

    def install(self, code):
        runtime.install(code)

    def evaluate(self, variables, now_ms):
        return runtime.evaluate(variables, now_ms)


class ExitHooks(exports.ExitHooks):
    def run(self):
        runtime.run_exit_hooks()


class Memory(exports.Memory):
    """The builder connects these exports to memory.wat instead."""

    def read(self):
        raise NotImplementedError

    def write(self, length, patch):
        raise NotImplementedError


class Loader(exports.Loader):
    def execute(self, statements):
        try:
            exec(statements, namespace)
            return json.dumps(namespace.pop("result", None))
        except BaseException:
            raise Err(traceback.format_exc()) from None


def copy_standard_library(destination):
    """Hands the standard library to the builder. Only componentize-py has its files."""
    for directory, _, names in os.walk(sys.prefix):
        target = destination + directory.removeprefix(sys.prefix)
        for name in names:
            if name.endswith(".py"):
                os.makedirs(target, exist_ok=True)
                with open(f"{directory}/{name}", "rb") as original, open(f"{target}/{name}", "wb") as copy:
                    copy.write(original.read())


def write_hooks(destination):
    """Hands the builder the addresses of the functions in libc_hooks.c, which are known only after linking."""
    import _libc_hooks

    with open(destination, "w") as file:
        json.dump(_libc_hooks.addresses(), file)


copy_standard_library(os.path.dirname(__file__) + "/stdlib")
write_hooks(os.path.dirname(__file__) + "/hooks.json")

namespace = {}
# The module `jobq_runtime.exports`, once the builder has loaded it.
runtime = None
