"""Decides which versions of its dependencies an application may get: those of its lock file and of the engine."""

import subprocess
from collections import Counter
from pathlib import Path

from errors import BuildError, read_toml
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

# In order of preference.
LOCK_FILES = ["uv.lock", "pylock.toml", "poetry.lock", "pdm.lock"]

ENGINE_PACKAGES = Path(__file__).with_name("packages.txt")


def engine_versions(only_native: bool) -> dict[str, str]:
    """Returns the versions of the packages that the engine contains."""
    lines = [line for line in ENGINE_PACKAGES.read_text().splitlines() if not line.startswith("#")]
    pins = [line.split()[0] for line in lines if line.endswith("# native") or not only_native]
    return dict(pin.split("==") for pin in pins)


def find_lock_file(root: Path) -> Path | None:
    return next((root / name for name in LOCK_FILES if (root / name).is_file()), None)


def constraints(lock_file: Path | None) -> list[str]:
    """Returns the lines of a constraints file. The engine's native code overrules the lock file."""
    native = engine_versions(only_native=True)
    locked = locked_requirements(lock_file) if lock_file else []
    overruled = set(native)
    if any(name_of(each) == "pydantic-core" and native["pydantic-core"] not in each.specifier for each in locked):
        # Each version of pydantic requires one of pydantic-core, and recent versions of its other dependencies.
        overruled.update(engine_versions(only_native=False))
    kept = [str(requirement) for requirement in locked if name_of(requirement) not in overruled]
    return kept + [f"{name}=={version}" for name, version in native.items()]


def differences(lock_file: Path | None, installed: dict[str, str]) -> list[str]:
    """Returns the pins, such as `pydantic==2.14.4`, of the installed versions that the lock file doesn't have."""
    locked = locked_requirements(lock_file) if lock_file else []
    pins = []
    for name, version in installed.items():
        specifiers = [requirement.specifier for requirement in locked if name_of(requirement) == name]
        if specifiers and not any(specifier.contains(version, prereleases=True) for specifier in specifiers):
            pins.append(f"{name}=={version}")
    return pins


def locked_requirements(lock_file: Path) -> list[Requirement]:
    """Leaves out local packages, whose versions are those of their directories."""
    if lock_file.name == "uv.lock":
        lines = export(lock_file).splitlines()
        return [Requirement(line) for line in lines if line and not line.startswith(("-", ".", "/", "#"))]

    document = read_toml(lock_file)
    packages = [package for package in document.get("package", document.get("packages", [])) if "version" in package]
    packages = [package for package in packages if not {"source", "directory", "path", "git", "vcs"} & package.keys()]
    counts = Counter(package["name"] for package in packages)
    requirements = []
    for package in packages:
        marker = package.get("marker") or package.get("markers")
        # A package has several entries if its version depends on the platform.
        condition = f"; {marker}" if counts[package["name"]] > 1 and isinstance(marker, str) else ""
        requirements.append(Requirement(f"{package['name']}=={package['version']}{condition}"))
    return requirements


def export(lock_file: Path) -> str:
    command = ["uv", "export", "--quiet", "--frozen", "--no-default-groups", "--no-emit-local", "--no-hashes", "--no-annotate"]
    done = subprocess.run(command, cwd=lock_file.parent, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise BuildError(f"cannot read uv.lock:\n{done.stderr}")
    return done.stdout


def name_of(requirement: Requirement) -> str:
    return canonicalize_name(requirement.name)
