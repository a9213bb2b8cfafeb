"""A top level that looks at a granted directory."""

from pathlib import Path

IS_GRANTED = Path("/data").is_dir()


def handle(payload, ctx):
    return IS_GRANTED
