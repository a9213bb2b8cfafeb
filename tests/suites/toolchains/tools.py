"""Runs commands, and keeps downloads and toolchains between runs."""

import contextlib
import fcntl
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from support.waiting import TIMEOUT

HERE = Path(__file__).resolve().parent
REPO = HERE.parents[2]

USER_CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
CACHE = Path(os.environ.get("JOBQ_CI_CACHE") or USER_CACHE / "jobq-ci").resolve()
TOOLS = CACHE / "languages"
PACKAGES = CACHE / "programs"

# The requirements that install the bundler's version of uv.
UV = [line for line in (REPO / "guest-sdk/python/tools.txt").read_text().split() if line.startswith("uv==")]

# For each registry, a command that downloads version $2 of package $1 and unpacks it into the directory `package`.
DOWNLOAD = {
    "npm": 'npm pack --silent --ignore-scripts "$1@$2" && tar xzf *.tgz',
    "pypi": '"$0" -m pip download --quiet --no-deps --only-binary :all: "$1==$2" && "$0" -m zipfile -e *.whl package',
    "debian": 'apt-get download -qq "$1=$2" && dpkg-deb -x *.deb package',
    # Of Cargo's commands, only `info` downloads a crate without its dependencies.
    "crates": 'CARGO_HOME="$PWD" cargo info --quiet "$1@$2" && tar xzf registry/cache/*/*.crate && mv "$1-$2" package',
}


class CommandFailed(Exception):
    """A command exited with an error. The message includes its output."""


def environment() -> dict:
    """Returns this process's environment, with every tool's cache inside ours."""
    inherited = {name: value for name, value in os.environ.items() if name not in ("RUSTFLAGS", "CARGO_BUILD_TARGET")}
    return inherited | {
        "XDG_CACHE_HOME": str(TOOLS),
        "CARGO_TARGET_DIR": str(TOOLS / "rust"),
        "GOCACHE": str(TOOLS / "go-build"),
        "GOPATH": str(TOOLS / "go"),
        "PIP_CACHE_DIR": str(TOOLS / "pip"),
        "PIP_DISABLE_PIP_VERSION_CHECK": "1",
        "ZIG_GLOBAL_CACHE_DIR": str(TOOLS / "zig"),
        "npm_config_cache": str(TOOLS / "npm"),
        "npm_config_prefer_offline": "true",
        "npm_config_audit": "false",
        "npm_config_fund": "false",
    }


def execute(*command, cwd=None, env=None, stdin="", check=True) -> subprocess.CompletedProcess:
    """Runs a command and captures its output. `env` defaults to `environment()`."""
    env = env or environment()
    done = subprocess.run(command, cwd=cwd, env=env, input=stdin, capture_output=True, text=True, timeout=TIMEOUT)
    if check and done.returncode != 0:
        raise CommandFailed(f"{' '.join(map(str, command))[:300]}: exit status {done.returncode}\n{done.stdout}{done.stderr}")
    return done


@contextlib.contextmanager
def lock_for(dir: Path):
    """Keeps parallel tests from filling a directory of the cache at the same time."""
    dir.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{dir}.lock", "w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def package(registry: str, name: str, version: str) -> Path:
    """Returns the directory of an unpacked package, which is downloaded on first use. No install script runs."""
    dir = PACKAGES / registry / f"{name}-{version}"
    with lock_for(dir):
        if not dir.exists():
            with tempfile.TemporaryDirectory(dir=PACKAGES) as partial:
                execute("sh", "-c", DOWNLOAD[registry], sys.executable, name, version, cwd=partial)
                shutil.move(Path(partial, "package"), dir)
    return dir


def python_with(requirements: list[str]) -> Path:
    """Returns an interpreter that has these packages, which are installed on first use."""
    venv = TOOLS / f"python-{hashlib.sha256(' '.join(requirements).encode()).hexdigest()[:12]}"
    python = venv / "bin/python"
    with lock_for(venv):
        if not ((venv / "installed").exists() and python.exists()):
            execute(sys.executable, "-m", "venv", "--clear", venv)
            execute(python, "-m", "pip", "install", "--quiet", *requirements)
            (venv / "installed").touch()
    return python
