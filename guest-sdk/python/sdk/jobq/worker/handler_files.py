"""Finds and imports the handlers that the worker command runs."""

import importlib
import importlib.util
import sys
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import Any

from .project import Project
from .variables import UsageError


def external_types(project: Project, directory: Path) -> list[str]:
    """Returns the external types that have a handler in `directory`. Other workers run the rest.

    No other file is ever imported as a handler, because its code is meant for the sandbox.
    """
    if not project.file.exists():
        raise UsageError(
            f"cannot read {project.file}: there is no such file. Use `--config`, or name the job types to run"
        )
    types = [type for type in project.external_types() if (directory / f"{type}.py").is_file()]
    if not types:
        remedy = f'add `handler = "external"` to its [jobs.NAME] in {project.file}'
        raise UsageError(f"no Python handler in {directory} is external: {remedy}")
    return types


def load_handler(directory: Path, type: str) -> Callable[..., Any]:
    file = directory / f"{type}.py"
    if not file.is_file():
        raise UsageError(f"`{type}` has no handler: expected {file}")
    try:
        module = _import_file(directory.resolve() / file.name)
    except (Exception, SystemExit) as error:
        raise UsageError(f"{file} cannot be loaded") from error
    handle: Callable[..., Any] | None = getattr(module, "handle", None)
    if not callable(handle):
        raise UsageError(f"{file} defines no function `handle(payload, ctx)`")
    return handle


def _import_file(file: Path) -> ModuleType:
    """Gives the module the name and the import paths that it has in a bundle, so that its imports mean the same."""
    root = next((each for each in file.parents if (each / "pyproject.toml").is_file()), file.parent.parent)
    source_dir = root / "src"
    has_src_layout = source_dir.is_dir() and not (source_dir / "__init__.py").exists()
    paths = [root, source_dir] if has_src_layout else [root]
    sys.path[:0] = [str(path) for path in paths if str(path) not in sys.path]

    base = source_dir if has_src_layout and file.is_relative_to(source_dir) else root
    # A job type may have dots in its name.
    name = ".".join(part.replace(".", "_") for part in file.relative_to(base).with_suffix("").parts)
    package, _, own_name = name.rpartition(".")
    parent = importlib.import_module(package) if package else None
    # The package, or another handler, may have imported it.
    if name in sys.modules:
        return sys.modules[name]

    spec = importlib.util.spec_from_file_location(name, file)
    if spec is None or spec.loader is None:
        raise ImportError(f"{file} is not a module")
    module = importlib.util.module_from_spec(spec)
    sys.modules[name] = module
    spec.loader.exec_module(module)
    if parent is not None:
        setattr(parent, own_name, module)
    return module
