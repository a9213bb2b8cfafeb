"""Compiles Python files with the engine, because bytecode fits only one version of Python."""

import hashlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
import zipfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import bundle
from errors import BuildError

HANDLER = Path(__file__).with_name("compile_handler.py")

# The bytes of source code that make it worth starting another process.
BATCH_SIZE = 1 << 20

SETTINGS = """
[plugins]
cache_dir = {cache_dir}

[jobs.compile_handler]
dirs = [{{ host = "work", guest = "/exchange", write = true }}]
memory = "1GiB"
timeout = "1h"
fuel = 1_000_000_000_000_000
"""


class Compiler:
    def __init__(self, jobq: Path, code_cache: Path) -> None:
        self._jobq = jobq
        self._code_cache = code_cache.resolve()

    def compile(self, files: dict[str, bytes], directory: str) -> dict[str, bytes]:
        """Returns the bytecode of the .py files, by its path. The handler will see the files in `directory`.

        A file with a syntax error gets no bytecode, so it fails only if it is imported.
        """
        sources = {path: content for path, content in files.items() if path.endswith(".py")}
        bytecode = {}
        with ThreadPoolExecutor() as pool:
            for compiled in pool.map(lambda batch: self._compile_batch(batch, directory), batches(sources)):
                bytecode |= {bundle.bytecode_path(path): code for path, code in compiled.items()}
        return bytecode

    def compile_project(self, files: dict[str, bytes], cache: Path) -> dict[str, bytes]:
        """Like `compile` for the application's files. `cache` keeps the bytecode of those that haven't changed."""
        cached = read_archive(cache) if zipfile.is_zipfile(cache) else {}
        keys = {path: key_of(path, content) for path, content in files.items() if path.endswith(".py")}
        changed = {path: files[path] for path, key in keys.items() if key not in cached}
        compiled = self.compile(changed, bundle.APP_DIRECTORY)
        for path in changed:
            cached[keys[path]] = compiled.get(bundle.bytecode_path(path), b"")
        if changed:
            partial = cache.with_suffix(".partial")
            partial.write_bytes(bundle.pack({}, stored={key: cached[key] for key in keys.values()}))
            partial.replace(cache)
        return {bundle.bytecode_path(path): cached[key] for path, key in keys.items() if cached[key]}

    def _compile_batch(self, sources: dict[str, bytes], directory: str) -> dict[str, bytes]:
        with tempfile.TemporaryDirectory() as scratch:
            work = Path(scratch, "work")
            work.mkdir()
            (work / "sources.zip").write_bytes(bundle.pack({}, stored=sources))
            self._run_handler(Path(scratch), {"directory": directory})
            return read_archive(work / "bytecode.zip")

    def _run_handler(self, scratch: Path, payload: dict) -> None:
        settings = scratch / "jobq.toml"
        settings.write_text(SETTINGS.format(cache_dir=json.dumps(str(self._code_cache), ensure_ascii=False)), "utf-8")
        handler = shutil.copy(HANDLER, scratch)
        # The application's settings mustn't apply, and variables such as JOBQ_PLUGINS__DIR are settings.
        variables = {name: value for name, value in os.environ.items() if not (name.startswith("JOBQ_") and "__" in name)}
        command = [self._jobq, "--config", settings, "plugin", "run", handler, json.dumps(payload)]
        with subprocess.Popen(command, env=variables, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
            # A first run says that it is preparing the engine, which takes a while.
            for line in process.stderr:
                if not line.startswith("completed after"):
                    print(line, end="", file=sys.stderr)
        if process.returncode != 0:
            raise BuildError("the engine can't compile the bytecode; see the message above")


def batches(sources: dict[str, bytes]) -> list[dict[str, bytes]]:
    """Divides the files among the processors."""
    wanted = 1 + sum(map(len, sources.values())) // BATCH_SIZE
    count = min(wanted, len(sources), os.cpu_count() or 1)
    return [dict(list(sources.items())[start::count]) for start in range(count)]


def key_of(path: str, content: bytes) -> str:
    return hashlib.sha256(os.fsencode(path) + b"\0" + content).hexdigest()


def read_archive(path: Path) -> dict[str, bytes]:
    with zipfile.ZipFile(path) as archive:
        return {name: archive.read(name) for name in archive.namelist()}
