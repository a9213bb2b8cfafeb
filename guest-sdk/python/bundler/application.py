"""An application: the directory with a pyproject.toml, and its handlers."""

from pathlib import Path
from typing import NamedTuple

from errors import BuildError, shown


class Handler(NamedTuple):
    # The job type.
    name: str
    # Relative to the application, as are `import_paths`.
    file: str
    module: str
    # The directories in which Python looks for the application's modules.
    import_paths: list[str]


class Application:
    def __init__(self, handler_dir: Path, plugin_dir: Path) -> None:
        self.handler_dir = handler_dir.resolve()
        self.plugin_dir = plugin_dir.resolve()

        roots = [self.handler_dir, *self.handler_dir.parents]
        self.root = next((root for root in roots if (root / "pyproject.toml").is_file()), None)
        if self.root is None:
            raise BuildError(f"there is no pyproject.toml in or above {shown(handler_dir)}: create one with `uv init`")
        self.manifest = self.root / "pyproject.toml"
        # Where the bundler keeps its results between builds.
        self.state_dir = self.root / ".jobq/python"

    def handler(self, file_name: str) -> Handler:
        """The SDK's worker gives the module the same name and import paths."""
        file = self.handler_dir / file_name
        source_dir = self.root / "src"
        has_src_layout = source_dir.is_dir() and not (source_dir / "__init__.py").exists()
        base = source_dir if has_src_layout and file.is_relative_to(source_dir) else self.root
        # A job type may have dots in its name.
        module = ".".join(part.replace(".", "_") for part in file.relative_to(base).with_suffix("").parts)
        return Handler(file.stem, file.relative_to(self.root).as_posix(), module, [".", "src"] if has_src_layout else ["."])
