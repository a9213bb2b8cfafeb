"""Checks Python with Ruff and mypy."""

import os
import shutil
import tomllib
from collections.abc import Iterator
from pathlib import Path

from commands import CACHE, complaints, output, venv
from kinds import is_test
from tree import COPY, group, nearest

ENGINE = Path("guest-sdk/python/engine")

MANIFESTS = ("requirements-dev.txt", "requirements.txt", "tools.txt", "pyproject.toml")
DEFAULT_MANIFEST = Path("guest-sdk/python/sdk/requirements-dev.txt")

# Each package, and the directory that it is imported from. Scripts elsewhere add these to `sys.path`.
PACKAGES = {
    "guest-sdk/python/engine": "guest-sdk/python/engine",
    "guest-sdk/python/sdk": "guest-sdk/python/sdk",
    "tests/suites/toolchains": "tests/suites/toolchains",
    "tools/bench/harness": "tools/bench",
    "tools/bench/peers/common": "tools/bench/peers",
}


def check(files: list[Path]) -> Iterator[str]:
    tools = venv("lint/python", (COPY / "tools/lint/tools.txt").read_text())
    yield complaints(tools / "ruff", "check", "--no-cache", "--config=tools/lint/ruff.toml", *files, cwd=COPY)

    sources = [file for file in files if not is_test(file)]
    for (root, manifest, version), modules in group(sources, project_of).items():
        python = install_requirements(manifest) / "python"
        search_path = [str(root), *PACKAGES.values()]
        if root == ENGINE:
            search_path.append(str(generate_bindings(python.parent)))
        options = [
            "--config-file=tools/lint/mypy.ini",
            f"--cache-dir={CACHE / 'mypy' / root}",
            f"--python-executable={python}",
            f"--python-version={version}",
        ]
        yield complaints(tools / "mypy", *options, *modules, cwd=COPY, env={"MYPYPATH": os.pathsep.join(search_path)})


def project_of(file: Path) -> tuple[Path, Path, str]:
    """Returns the directory that the file is imported from, the list of its dependencies, and its Python version."""
    manifest = nearest(file, *MANIFESTS) or DEFAULT_MANIFEST
    version = "3.14" if file.is_relative_to(ENGINE / "jobq_runtime") else "3.11"
    for package, root in PACKAGES.items():
        if file.is_relative_to(package):
            return Path(root), manifest, version
    in_root = nearest(file, "pyproject.toml", "jobq.toml", "__main__.py") or file
    return in_root.parent, manifest, version


def install_requirements(manifest: Path) -> Path:
    text = (COPY / manifest).read_text()
    if manifest.suffix == ".toml":
        settings = tomllib.loads(text)
        lists = [settings["project"].get("dependencies", []), *settings.get("dependency-groups", {}).values()]
        # The SDK comes from the checkout.
        text = "\n".join(name for names in lists for name in names if not name.startswith("jobq-sdk"))
    # The gate has already installed these two, under these names.
    shared = {"guest-sdk/python/sdk": "clients", "tools/lint": "lint/python"}
    directory = str(manifest.parent)
    return venv(shared.get(directory, f"lint/venvs/{directory.replace('/', '-')}"), text)


def generate_bindings(tools: Path) -> Path:
    """Returns a directory with `wit_world`, which otherwise exists only inside the engine."""
    wit = COPY / "python-wit"
    shutil.copytree(COPY / ENGINE / "wit", wit, dirs_exist_ok=True)
    for file in ("wit/handler.wit", "guest-sdk/engine.wit", "guest-sdk/modes.wit"):
        shutil.copy(COPY / file, wit / "deps")
    bindings = COPY / "python-bindings"
    shutil.rmtree(bindings, ignore_errors=True)
    output(tools / "componentize-py", "-d", wit, "-w", "interpreter", "bindings", bindings, cwd=COPY)
    return bindings
