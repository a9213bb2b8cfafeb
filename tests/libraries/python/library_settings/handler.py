"""A dependency that reads a variable while it is imported."""

import importlib.metadata

from greeter import GREETING


def handle(payload, ctx):
    return [GREETING, importlib.metadata.version("greeter")]
