"""The packages `jobq-sdk`, built from this checkout as a release builds them."""

import functools
import shutil
import tempfile
from pathlib import Path

from tools import REPO, TOOLS, UV, execute, lock_for, python_with

# It is deleted when the tests end.
BUILT = tempfile.TemporaryDirectory(prefix="jobq-sdk-")


@functools.cache
def tarball() -> Path:
    with lock_for(TOOLS / "jobq-sdk"):
        execute("npm", "pack", "--silent", "--pack-destination", BUILT.name, cwd=REPO / "guest-sdk/js/sdk")
    return next(Path(BUILT.name).glob("*.tgz"))


@functools.cache
def wheel() -> Path:
    execute(python_with(UV), "-m", "uv", "build", "--system-certs", "--wheel", "--out-dir", BUILT.name, REPO / "guest-sdk/python/sdk")
    return next(Path(BUILT.name).glob("*.whl"))


@functools.cache
def installed_for_node() -> Path:
    """Returns the directory of an installation, which applications share."""
    execute("npm", "install", "--prefix", BUILT.name, "--ignore-scripts", tarball())
    return Path(BUILT.name, "node_modules/jobq-sdk")


def link_for_node(application: Path) -> None:
    link = application / "node_modules/jobq-sdk"
    if not link.exists():
        link.parent.mkdir(exist_ok=True)
        link.symlink_to(installed_for_node())


@functools.cache
def installed_for_python() -> Path:
    """Returns an interpreter that has the package."""
    venv = Path(BUILT.name, "venv")
    uv = [python_with(UV), "-m", "uv"]
    execute(*uv, "venv", "--python", python_with(UV), venv)
    execute(*uv, "pip", "install", "--system-certs", "--python", venv, wheel())
    return venv / "bin/python"


def vendor(package: Path, application: Path) -> str:
    """Copies a package into an application, as docs/install.md says, and returns its path there."""
    (application / "vendor").mkdir(exist_ok=True)
    shutil.copy(package, application / "vendor")
    return f"./vendor/{package.name}"
