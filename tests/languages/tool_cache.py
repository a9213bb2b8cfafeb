"""Where the test suites keep their tools, and Python environments for their servers."""

import hashlib
import os
import subprocess
import sys
from pathlib import Path


def cache_dir() -> Path:
    """Returns $JOBQ_LANGUAGES_CACHE, by default ~/.cache/jobq-languages, after creating it."""
    default = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "jobq-languages")
    cache = Path(os.environ.get("JOBQ_LANGUAGES_CACHE") or default).resolve()
    cache.mkdir(parents=True, exist_ok=True)
    return cache


def python_with(requirements: list[str]) -> Path:
    """Returns an interpreter that has these packages, which are installed on first use."""
    venv = cache_dir() / f"python-{hashlib.sha256(' '.join(requirements).encode()).hexdigest()[:12]}"
    python, marker = venv / "bin/python", venv / "installed"
    if not (marker.exists() and python.exists()):
        subprocess.run([sys.executable, "-m", "venv", "--clear", venv], check=True)
        subprocess.run([python, "-m", "pip", "install", "--quiet", *requirements], check=True)
        marker.touch()
    return python
