"""Pinned packages, downloaded and unpacked into the cache. None of their install scripts run."""

import dataclasses
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

DEFAULT_CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "jobq-programs"
CACHE = pathlib.Path(os.environ.get("JOBQ_PROGRAMS_CACHE") or DEFAULT_CACHE).resolve()

# For each registry, a command that downloads version $2 of package $1 and unpacks it into the directory `package`.
DOWNLOAD = {
    "npm": 'npm pack --silent --ignore-scripts "$1@$2" && tar xzf *.tgz',
    "pypi": '"$0" -m pip download --quiet --no-deps --only-binary :all: "$1==$2" && "$0" -m zipfile -e *.whl package',
    "debian": 'apt-get download -qq "$1=$2" && dpkg-deb -x *.deb package',
}


@dataclasses.dataclass(frozen=True)
class Package:
    registry: str
    name: str
    version: str

    def fetch(self) -> pathlib.Path:
        """Returns the package's directory, downloading it if it isn't cached."""
        dir = CACHE / self.registry / f"{self.name}-{self.version}"
        if not dir.exists():
            dir.parent.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=CACHE) as partial:
                execute("sh", "-c", DOWNLOAD[self.registry], sys.executable, self.name, self.version, cwd=partial)
                shutil.move(pathlib.Path(partial, "package"), dir)
        return dir

    def file(self, path: str):
        """Returns a function that provides one of the package's files, for `Case.wasm`."""
        return lambda _scratch: self.fetch() / path


def execute(*command, cwd=None, env: dict | None = None) -> None:
    """Runs a command, with `env` added to the environment. Its output is shown only if it fails."""
    done = subprocess.run(command, cwd=cwd, env=os.environ | (env or {}), capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(f"{' '.join(map(str, command))}: exit status {done.returncode}\n{done.stdout}{done.stderr}")
