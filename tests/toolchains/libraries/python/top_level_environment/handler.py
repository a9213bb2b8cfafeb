"""A top level that reads the environment, which the build doesn't have."""

import os

OPTIONAL = os.environ.get("GREETING", "")
REQUIRED = os.environ["GREETING"]


def handle(payload, ctx):
    return [OPTIONAL, REQUIRED, sorted(os.environ)]
