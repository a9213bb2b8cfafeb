"""Builds the Python engine. `jobq engine build` installs the tools in tools.txt, and runs this package."""

from pathlib import Path

# The directory `guest-sdk/python/engine`.
ENGINE = Path(__file__).parent.parent


class BuildError(Exception):
    """The engine can't be built. The message is for the user."""
