"""Go modules from Debian's packages, so that the tests need no Go proxy.

Usage: go_modules.py DIRECTORY PACKAGE...
"""

import fcntl
import hashlib
import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

# The first release that has pgx 5. Its versions change, so the packages are chosen once and then kept.
SOURCE = "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian forky main"

USER_CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
CACHE = Path(os.environ.get("JOBQ_CI_CACHE") or USER_CACHE / "jobq-ci").resolve() / "go-modules"

VERSIONS = "versions.json"
LANGUAGE = r"(?m)^go \S+"


def provide(directory: Path, packages: Sequence[str]) -> None:
    """Edits the go.mod in `directory` to use the modules of these packages and of their dependencies."""
    sources = _sources(packages)
    manifest = directory / "go.mod"
    text = manifest.read_text()
    required = text.split()
    languages = re.findall(LANGUAGE, text)
    for module in _modules(sources):
        path = (module / "go.mod").read_text().split()[1]
        if path not in required:
            text += f"\nrequire {path} {_first_version(path)}"
        text += f"\nreplace {path} => {module}\n"
        languages += re.findall(LANGUAGE, (module / "go.mod").read_text())
    # A module can't ask for an older Go than its dependencies do.
    newest = max(languages, key=lambda line: [int(number) for number in re.findall(r"\d+", line)])
    manifest.write_text(re.sub(LANGUAGE, newest, text))


def versions(packages: Sequence[str]) -> dict[str, str]:
    """Returns the upstream version of each package that `provide` uses for these."""
    return dict(json.loads((_sources(packages) / VERSIONS).read_text()))


def _sources(packages: Sequence[str]) -> Path:
    """Returns a directory in which each module is at its import path. It is filled on first use."""
    sources = CACHE / hashlib.sha256(" ".join(sorted(packages)).encode()).hexdigest()[:12]
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not sources.exists():
            with tempfile.TemporaryDirectory(dir=CACHE) as partial:
                unpacked = _download(packages, Path(partial))
                _drop_requirements(unpacked)
                # An archive's name is like golang-x-dev_1%3a2.3.4+ds-1_all.deb.
                names = " ".join(archive.name for archive in Path(partial).glob("*.deb"))
                (unpacked / VERSIONS).write_text(json.dumps(dict(re.findall(r"(\S+?)_(?:\d+%3a)?([\d.]+)\S*", names))))
                unpacked.rename(sources)
    return sources


def _download(packages: Sequence[str], directory: Path) -> Path:
    """Unpacks the packages and the Go libraries that they depend on. It installs nothing, and needs no privileges."""
    state = CACHE / "apt"
    (state / "lists/partial").mkdir(parents=True, exist_ok=True)
    (state / "sources.list").write_text(SOURCE + "\n")
    (state / "status").touch()
    settings = {
        "Dir::Etc::SourceList": state / "sources.list",
        "Dir::Etc::SourceParts": "-",
        "Dir::State::Lists": state / "lists",
        "Dir::State::Status": state / "status",
        "Dir::Cache": state,
        "APT::Sandbox::User": "root",
    }

    def apt_get(*arguments: str) -> str:
        options = [f"--option={name}={value}" for name, value in settings.items()]
        return subprocess.check_output(["apt-get", "-qq", *options, *arguments], cwd=directory, text=True)

    apt_get("update", "--error-on=any")
    plan = apt_get("install", "--print-uris", "--no-install-recommends", *packages)
    apt_get("download", *re.findall(r"' (golang-\S+-dev)_", plan))
    for archive in directory.glob("*.deb"):
        subprocess.run(["dpkg-deb", "--extract", archive, directory], check=True)
    return directory / "usr/share/gocode/src"


def _drop_requirements(sources: Path) -> None:
    """Gives each module a go.mod without requirements, because Debian has other versions and omits what isn't used."""
    for root in list(_roots(sources)):
        (root / "go.mod").touch()
    for module in _modules(sources):
        manifest = module / "go.mod"
        language = re.findall(LANGUAGE, manifest.read_text())
        manifest.write_text("\n".join([f"module {_import_path(module, sources)}", *language, ""]))


def _import_path(module: Path, sources: Path) -> str:
    """Returns the module's path. Its directory may lack the major version that go.mod declares."""
    path = str(module.relative_to(sources))
    declared = re.search(rf"(?m)^module ({re.escape(path)}/v\d+)$", (module / "go.mod").read_text())
    return declared[1] if declared else path


def _roots(directory: Path) -> Iterator[Path]:
    """Yields the topmost directories that have files. Some of these modules are older than go.mod."""
    entries = [entry for entry in directory.iterdir() if not entry.is_symlink()]
    if any(entry.is_file() for entry in entries):
        yield directory
        return
    for entry in entries:
        yield from _roots(entry)


def _modules(sources: Path) -> list[Path]:
    directories = [manifest.parent for manifest in sources.rglob("go.mod") if "testdata" not in manifest.parts]
    # No module's path ends in v1. Such a directory holds protocol definitions.
    return sorted(directory for directory in directories if directory.name != "v1")


def _first_version(path: str) -> str:
    """Returns a version that fits the path's major version."""
    major = re.search(r"[/.]v(\d+)$", path)
    return f"v{major[1] if major else 0}.0.0"


if __name__ == "__main__":
    provide(Path(sys.argv[1]), sys.argv[2:])
