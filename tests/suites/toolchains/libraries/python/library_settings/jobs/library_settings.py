"""A dependency that reads a variable while it is imported, and looks for a file that only an attempt can see."""

import atexit
import importlib.metadata
import importlib.resources
import logging
import os
import ssl
import urllib.request

from greeter import GREETING, IS_CONFIGURED


def handle(payload, ctx):
    return globals()[payload["check"]](payload["servers"])


def variable(_):
    return [GREETING, os.environ["FAREWELL"], importlib.metadata.version("greeter")]


def file(_):
    return IS_CONFIGURED


def side_effects_happen_once(_):
    handlers = len(logging.getLogger("greeter").handlers)
    os.environ["CALLS"] = ""
    atexit._run_exitfuncs()
    return [handlers, os.environ["CALLS"]]


def private_authority(servers):
    context = ssl.create_default_context(cafile=importlib.resources.files("greeter") / "authority.crt")
    urllib.request.urlopen(f"{servers['probe']}/download/1", context=context)
