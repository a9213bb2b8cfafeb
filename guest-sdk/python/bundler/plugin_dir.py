"""Stages bundles in the plugin directory, which may also hold hand-written scripts and compiled plugins."""

import bundle
from application import Application, Handler
from errors import BuildError, shown
from notes import Notes

# A daemon ignores hidden directories. Staging in the same file system lets jobq move a bundle in one step.
STAGING = ".staged"

# The extensions of the files that serve a job type in preference to its bundle.
PREFERRED = ["js", "ts", "py"]


def stage(application: Application, new: bundle.Bundle) -> dict:
    """Returns the report of a bundle."""
    file = application.plugin_dir / f"{new.handler.name}.pyz"
    check_is_free(application, new.handler)
    if bundle.manifest_of(file) == new.manifest():
        return {"file": shown(file), "bytes": file.stat().st_size, "changed": False}

    staged = application.plugin_dir / STAGING / file.name
    staged.parent.mkdir(parents=True, exist_ok=True)
    size = staged.write_bytes(new.encode())
    return {"file": shown(file), "bytes": size, "changed": True, "staged": str(staged)}


def check_is_free(application: Application, handler: Handler) -> None:
    remedy = f"delete it, or rename {handler.file}"
    for extension in PREFERRED:
        if (script := application.plugin_dir / f"{handler.name}.{extension}").exists():
            raise BuildError(f"{shown(script)} already handles `{handler.name}`: {remedy}")

    file = application.plugin_dir / f"{handler.name}.pyz"
    source = bundle.manifest_of(file).get("file")
    if source not in (None, handler.file) and (application.root / source).exists():
        raise BuildError(f"{shown(file)} is the bundle of {source}: {remedy}")


def warn_about_leftovers(application: Application, handlers: list[Handler], notes: Notes) -> None:
    """Warns about files that a handler has left behind. They are kept, because jobs of their types may be waiting."""
    names = {handler.name for handler in handlers}
    for file in sorted(application.plugin_dir.glob("*.wasm")):
        if file.stem in names:
            notes.show(f"warning: the bundle {file.stem}.pyz takes the place of {shown(file)}: delete that file")
    for file in sorted(application.plugin_dir.glob("*.pyz")):
        source = None if file.stem in names else bundle.manifest_of(file).get("file")
        if source and (application.root / source).parent == application.handler_dir:
            notes.show(f"warning: {source} is gone, but its bundle still serves jobs: delete {shown(file)}")
