"""Stages bundles in the plugin directory, which may also hold hand-written scripts and compiled plugins."""

import sys

import bundle
from application import Application, Handler
from errors import BuildError, shown

# A daemon ignores hidden directories. Staging in the same file system lets jobq move a bundle in one step.
STAGING = ".staged"

# The extensions of the files that serve a job type in preference to its bundle.
PREFERRED = ["js", "ts", "py"]


def stage(application: Application, handler: Handler, content: bytes) -> dict:
    """Returns the report of a bundle."""
    file = application.plugin_dir / f"{handler.name}.pyz"
    check_is_free(application, handler)
    report = {"file": shown(file), "bytes": len(content)}
    if file.exists() and file.read_bytes() == content:
        return report | {"changed": False}

    staged = application.plugin_dir / STAGING / file.name
    staged.parent.mkdir(parents=True, exist_ok=True)
    staged.write_bytes(content)
    return report | {"changed": True, "staged": str(staged)}


def check_is_free(application: Application, handler: Handler) -> None:
    remedy = f"delete it, or rename {handler.file}"
    for extension in PREFERRED:
        if (script := application.plugin_dir / f"{handler.name}.{extension}").exists():
            raise BuildError(f"{shown(script)} already handles `{handler.name}`: {remedy}")

    file = application.plugin_dir / f"{handler.name}.pyz"
    source = bundle.source_of(file) if file.exists() else None
    if source not in (None, handler.file) and (application.root / source).exists():
        raise BuildError(f"{shown(file)} is the bundle of {source}: {remedy}")


def warn_about_leftovers(application: Application, handlers: list[Handler]) -> None:
    """Warns about files that a handler has left behind. They are kept, because jobs of their types may be waiting."""
    names = {handler.name for handler in handlers}
    for file in sorted(application.plugin_dir.glob("*.wasm")):
        if file.stem in names:
            print(f"warning: the bundle {file.stem}.pyz takes the place of {shown(file)}: delete that file", file=sys.stderr)
    for file in sorted(application.plugin_dir.glob("*.pyz")):
        source = None if file.stem in names else bundle.source_of(file)
        if source and (application.root / source).parent == application.handler_dir:
            print(f"warning: {source} is gone, but its bundle still serves jobs: delete {shown(file)}", file=sys.stderr)
