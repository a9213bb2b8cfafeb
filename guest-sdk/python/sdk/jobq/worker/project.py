"""Reads what the worker command needs from jobq.toml and the env file, as the `jobq` command does."""

import os
import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .text_file import read_text
from .variables import UsageError, Variables

_MAX_SETTINGS_MEBIBYTES = 4
_MAX_SECRET_MEBIBYTES = 1

# The overrides that would change what a worker runs, or what it gives its handlers.
_OVERRIDE = re.compile(r"JOBQ_(JOBS|GRANTS)__.+__(HANDLER|GRANTS|ENV|SECRETS|DIRS)(__|$)", re.IGNORECASE)


class Project:
    def __init__(self, config: str | None, env_file: str | None) -> None:
        """Takes the values of `--config` and `--env-file`."""
        self._env_file = env_file
        self._variables = Variables(os.environ)
        default_env_file = Path(config or os.environ.get("JOBQ_CONFIG") or "jobq.toml").with_name(".env")
        if env_file:
            self._variables.read(Path(env_file))
        if env_file is None and os.path.lexists(default_env_file) and not os.path.isdir(default_env_file):
            self._variables.read_default(default_env_file)

        named = config or self._variables.get("JOBQ_CONFIG")
        self.file = Path(named or "jobq.toml")
        self._settings = _read_settings(self.file) if named or self.file.exists() else {}

        # The client reads this itself, and would connect without a token if its line were invalid.
        self._variables.get("JOBQ_TOKEN")

        for name in self._variables.names():
            if _OVERRIDE.match(name):
                raise UsageError(f"a worker doesn't apply {name}: unset it, and write `${{NAME}}` in {self.file}")

    def url(self) -> str | None:
        """Returns the value of JOBQ_URL, unless `--env-file` and the environment name different daemons."""
        url = self._variables.get("JOBQ_URL")
        if self._env_file and self._variables.in_file("JOBQ_URL") not in (None, url):
            raise UsageError(f"JOBQ_URL has one value in the environment, and another in {self._env_file}: unset it")
        return url

    def warning(self) -> str | None:
        """Says which variables of the env file the process doesn't get, if there are any."""
        return self._variables.warning()

    def external_types(self) -> list[str]:
        tables = self._settings.get("jobs", {}).items()
        return [type for type, table in tables if self._expand(table.get("handler", ""), type) == "external"]

    def variables_for(self, types: list[str]) -> dict[str, str]:
        """Returns what to add to the environment: the env file's variables, and the `env` and `secrets` of `types`.

        The types share one process, so they must agree on each value.
        """
        variables: dict[str, str] = {}
        for type in types:
            for name, value in self._variables_of(type):
                if variables.setdefault(name, value) != value:
                    raise UsageError(
                        f"`{type}` and another external type give {name} different values, but share one process: "
                        "rename one of the variables, or run the types in separate workers"
                    )
        return self._variables.added() | variables

    def secret_names(self, types: list[str]) -> set[str]:
        """Returns the names of those variables of `types` that are secrets."""
        return {name for type in types for table in self._tables_of(type) for name in table.get("secrets", {})}

    def check_paths(self, type: str) -> None:
        """Refuses a type that would find another directory at one of its guest paths. Only the sandbox can map them."""
        for table in self._tables_of(type):
            for directory in table.get("dirs", []):
                host = self._path_of(directory.get("host"), type)
                guest = Path(self._expand(directory.get("guest"), type))
                if host.resolve() != guest.resolve():
                    raise UsageError(
                        f"`{type}` expects {host.absolute()} at {guest}, but a worker can't map paths: "
                        "make `host` and `guest` the same directory, or remove `dirs` and pass the path in `env`"
                    )

    def _tables_of(self, type: str) -> Iterator[dict[str, Any]]:
        """Yields a type's own table, and the shared grants that it lists."""
        own = self._settings.get("jobs", {}).get(type, {})
        yield own
        for name in own.get("grants", []):
            shared = self._settings.get("grants", {}).get(self._expand(name, type))
            if shared is None:
                raise UsageError(f"`{type}` lists the grants `{name}`, which don't exist")
            yield shared

    def _variables_of(self, type: str) -> Iterator[tuple[str, str]]:
        for table in self._tables_of(type):
            for name, value in table.get("env", {}).items():
                yield name, self._expand(value, type)
            for name, source in table.get("secrets", {}).items():
                yield name, self._read_secret(name, source if isinstance(source, dict) else {}, type)

    def _read_secret(self, name: str, source: dict[str, Any], type: str) -> str:
        secret = f"the secret `{name}` of `{type}`"
        if "file" in source:
            path = self._path_of(source["file"], type)
            try:
                return re.sub(r"\r?\n\Z", "", read_text(path, _MAX_SECRET_MEBIBYTES))
            except (OSError, ValueError) as error:
                raise UsageError(f"{secret} cannot be read from {path}: {error}") from None
        # The message omits the variable's name, in case the secret itself was written in its place.
        value = self._variables.get_needed(self._expand(source.get("env"), type))
        if not value:
            raise UsageError(f"{secret} is not set: set its variable in the environment or in .env")
        return value

    def _path_of(self, path: object, type: str) -> Path:
        return self.file.parent / self._expand(path, type)

    def _expand(self, text: object, type: str) -> str:
        if not isinstance(text, str):
            raise UsageError(f"the settings of `{type}` are invalid: run `jobq check`")
        try:
            return self._variables.expand(text)
        except UsageError as error:
            raise UsageError(f"the settings of `{type}` cannot be expanded: {error}") from None


def _read_settings(file: Path) -> dict[str, Any]:
    try:
        return tomllib.loads(read_text(file, _MAX_SETTINGS_MEBIBYTES))
    except (OSError, ValueError) as error:
        raise UsageError(f"cannot read {file}: {error}") from None
