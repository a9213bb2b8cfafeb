"""Finds the extension modules of the dependencies that the sandbox can't run."""

from importlib.metadata import Distribution

import versions
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name


def find(installed: dict[str, Distribution]) -> dict[str, str]:
    """Returns the modules that the engine lacks, each with a text such as `numpy (required by pandas)`."""
    return {
        module: description(name, installed)
        for name, distribution in installed.items()
        if name not in versions.engine_versions(only_native=True)
        for module in extension_modules(distribution)
    }


def note(left_out: dict[str, str]) -> str:
    packages = "".join(f"\n  {package}" for package in sorted(set(left_out.values())))
    return f"note: the sandbox lacks the native code of these packages, so they work only if it is optional:{packages}"


def extension_modules(distribution: Distribution) -> list[str]:
    """Leaves out compiled copies of Python modules that are installed too, and libraries that aren't modules."""
    files = set(map(str, distribution.files))
    modules = []
    for file in distribution.files:
        parts = [*file.parent.parts, file.name.partition(".")[0]]
        if file.suffix == ".so" and not parts[0].endswith(".libs") and f"{'/'.join(parts)}.py" not in files:
            modules.append(".".join(parts))
    return modules


def description(name: str, installed: dict[str, Distribution]) -> str:
    dependents = [other for other, distribution in installed.items() if other != name and requires(distribution, name)]
    return f"{name} (required by {', '.join(dependents or ['pyproject.toml'])})"


def requires(distribution: Distribution, name: str) -> bool:
    """Counts an optional dependency only if no extra is needed, because the installed extras aren't recorded."""
    requirements = [Requirement(line) for line in distribution.requires or [] if "extra ==" not in line]
    return any(canonicalize_name(requirement.name) == name for requirement in requirements)
