"""Bundles some handlers of an application. jobq copies this directory to its cache, and runs it.

Messages go to stderr. The bundles go to stdout as a JSON array. A new bundle is only staged, and jobq moves it into the
plugin directory.
"""

import argparse
import fcntl
import json
import sys
from pathlib import Path

import bundle
import dependencies
import plugin_dir
import project_files
from application import Application
from bytecode import Compiler
from entry_points import EntryPoints
from errors import BuildError
from notes import Notes


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jobq", type=Path, required=True, help="the executable, which compiles the bytecode")
    parser.add_argument("--code-cache", type=Path, required=True, help="the directory with the engine's native code")
    parser.add_argument("--settings", type=Path, help="jobq.toml, which names the files of secrets")
    parser.add_argument("--private", type=Path, action="append", default=[], help="a path that no bundle may contain")
    parser.add_argument("--database", type=Path, help="the queue's SQLite file")
    parser.add_argument("--only-new-notes", action="store_true", help="don't repeat the notes of the previous build")
    parser.add_argument("handler_dir", type=Path)
    parser.add_argument("plugin_dir", type=Path)
    parser.add_argument("files", type=Path, nargs="+", help="the handlers to bundle, all in handler_dir")
    return parser.parse_args()


def build(arguments: argparse.Namespace) -> list[dict]:
    application = Application(arguments.handler_dir, arguments.plugin_dir)
    handlers = [application.handler(file.name) for file in arguments.files]

    application.state_dir.mkdir(parents=True, exist_ok=True)
    (application.state_dir / ".gitignore").write_text("*\n")
    with (application.state_dir / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        notes = Notes(application.state_dir / "notes.json", arguments.only_new_notes)
        plugin_dir.warn_about_leftovers(application, handlers, notes)
        compiler = Compiler(arguments.jobq, arguments.code_cache)
        secrets = project_files.named_in_settings(arguments.settings)
        files = project_files.read(application, handlers, [*arguments.private, *secrets], arguments.database, notes)
        files |= compiler.compile_project(files, application.state_dir / "bytecode.zip")
        packages = dependencies.install(application, compiler, secrets, notes)

        entry_points = EntryPoints(files, handlers[0])
        reports = []
        for handler in handlers:
            own_files = bundle.without_sources(files, entry_points.unneeded_by(handler))
            reports.append(plugin_dir.stage(application, bundle.Bundle(handler, own_files, packages)))
        if len(handlers) > 1 and entry_points.importing_places:
            places = ", ".join(sorted(entry_points.importing_places))
            notes.show(f"note: {places} may import every handler, so saving any handler rebuilds all bundles")
        notes.save()
        return reports


if __name__ == "__main__":
    try:
        print(json.dumps(build(parse_arguments())))
    except (BuildError, OSError) as error:
        sys.exit(f"error: {error}")
