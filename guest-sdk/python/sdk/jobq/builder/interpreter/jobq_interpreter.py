"""The entry point for componentize-py: an interpreter without a project, which a build then loads through `Loader`."""

import json
import os
import sys
import traceback

from componentize_py_types import Err
from wit_world import exports
from wit_world.imports import (  # noqa: F401 - the bindings can only be imported while componentize-py runs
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
    steps,
    streams,
    tcp,
    tcp_create_socket,
)


class Handler(exports.Handler):
    def handle(self, job):
        return run_attempt(job)


class Loader(exports.Loader):
    def execute(self, statements):
        try:
            exec(statements, namespace)
            return json.dumps(namespace.pop("result", None))
        except BaseException:
            raise Err(traceback.format_exc()) from None


def copy_standard_library(destination):
    """Hands the standard library to the build. Only componentize-py has its files."""
    for directory, _, names in os.walk(sys.prefix):
        target = destination + directory.removeprefix(sys.prefix)
        for name in names:
            if name.endswith(".py"):
                os.makedirs(target, exist_ok=True)
                with open(f"{directory}/{name}", "rb") as source, open(f"{target}/{name}", "wb") as copy:
                    copy.write(source.read())


copy_standard_library(os.path.dirname(__file__) + "/stdlib")

namespace = {}
# Set by `jobq.runtime.setup`.
run_attempt = None
