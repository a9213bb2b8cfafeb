"""Downloads and unpacks the archives of sources.toml."""

import hashlib
import io
import tarfile
import tomllib
import urllib.request
from pathlib import Path

from . import ENGINE, BuildError

SOURCES = tomllib.loads((ENGINE / "sources.toml").read_text(encoding="utf-8"))

# Seconds that a server may stay silent.
TIMEOUT = 120


def unpack(name: str, parent: Path) -> Path:
    """Unpacks the archive `name` below `parent`, and returns the directory of its sources."""
    destination = parent / "sources" / name
    if not destination.exists():
        with tarfile.open(fileobj=io.BytesIO(download(name))) as archive:
            # Python 3.11 has extraction filters only since 3.11.4. The archive's checksum has been verified.
            archive.extraction_filter = getattr(tarfile, "data_filter", None)
            archive.extractall(destination)
    [root] = destination.iterdir()
    return root / SOURCES[name].get("directory", "")


def download(name: str) -> bytes:
    problems = []
    for url in SOURCES[name]["urls"]:
        try:
            with urllib.request.urlopen(url, timeout=TIMEOUT) as response:
                content = response.read()
        except OSError as error:
            problems.append(f"{url}: {error}")
            continue
        if hashlib.sha256(content).hexdigest() == SOURCES[name]["sha256"]:
            return content
        problems.append(f"{url}: the file has the wrong checksum")
    raise BuildError("\n  ".join([f"cannot download the sources of {name}:", *problems]))
