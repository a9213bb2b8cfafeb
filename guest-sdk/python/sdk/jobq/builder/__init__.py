"""Turns a project into a component.

componentize-py takes many seconds, so it runs once per machine, to make an interpreter without a project (`base`). A
build then starts that interpreter (`guest`), copies the files into its memory (`archive`), imports as much as is safe
to import ahead of time (`preload`), and saves the memory as the initial memory of a new component (`snapshot`).
"""


class BuildError(Exception):
    """The project can't be built. The message is for the user."""
