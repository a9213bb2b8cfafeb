"""How a package's extension modules are built, and when they have to be built again."""

import dataclasses
import shutil
import tempfile
from collections.abc import Callable
from pathlib import Path

from .. import cache, sources


@dataclasses.dataclass
class Recipe:
    name: str
    # Builds in an empty directory. Returns the shared libraries by the names of their modules.
    build: Callable[[Path], dict[str, Path]]
    # The names in sources.toml that it unpacks.
    sources: list[str]
    # The files that decide how it builds.
    files: list[Path]

    def libraries(self, cache_directory: Path) -> dict[str, Path]:
        """Returns the result of `build`, from an earlier build if its inputs are the same."""
        checksums = [sources.SOURCES[name]["sha256"].encode() for name in self.sources]
        key = cache.digest(*checksums, *(file.read_bytes() for file in self.files))
        directory = cache.ensure(cache_directory / f"{self.name}-{key}", self._build_into)
        return {library.stem: library for library in sorted(directory.glob("*.wasm"))}

    def _build_into(self, directory: Path) -> None:
        with tempfile.TemporaryDirectory(dir=directory) as work:
            for module, library in self.build(Path(work)).items():
                shutil.copyfile(library, directory / f"{module}.wasm")
