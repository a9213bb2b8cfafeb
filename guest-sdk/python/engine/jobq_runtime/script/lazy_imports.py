"""Modules that a library imports only when they are first used, which would be in every attempt."""

import re
import sys
from collections.abc import Iterator

from ..files import archive

# Attributes of an object, such as `chat` in `client.chat.completions`.
ATTRIBUTE = re.compile(rb"\.(\w+)")


def likely() -> list[str]:
    """Returns those that the project's loaded modules appear to need.

    SDKs that Stainless generates, such as openai and anthropic, import `resources.A.B` for `client.A.B`.
    """
    sdks = [name.removesuffix("._base_client") for name in sys.modules if name.endswith("._base_client")]
    if not sdks:
        return []

    files = {getattr(module, "__file__", None) or "" for module in sys.modules.values() if type(module) is type(sys)}
    sources = [archive.content_of(file) for file in files if file.startswith(archive.PROJECT) and archive.is_file(file)]
    attributes = sorted({name.decode() for source in sources for name in ATTRIBUTE.findall(source)})
    return [module for sdk in sdks for module in submodules(f"{sdk}.resources", attributes)]


def submodules(package: str, names: list[str]) -> Iterator[str]:
    """Returns the modules below `package` whose paths consist of `names`."""
    for module in filter(exists, (f"{package}.{name}" for name in names)):
        yield module
        yield from submodules(module, names)


def exists(module: str) -> bool:
    stem = f"{archive.DEPENDENCIES}/{module.replace('.', '/')}"
    return archive.is_directory(stem) or archive.is_file(f"{stem}.py")
