"""Installs the dependencies of pyproject.toml for the sandbox, and reuses them until they change."""

import hashlib
import importlib.metadata
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path, PurePosixPath
from urllib.parse import unquote, urlsplit

import bundle
import native_code
import versions
from application import Application
from bytecode import Compiler
from errors import BuildError, read_toml
from notes import Notes
from packaging.utils import canonicalize_name

# Packages are resolved for Linux, because few have wheels for WASI. Their machine code is then left out.
TARGET = ["--python-version", "3.14", "--python-platform", "x86_64-manylinux_2_28"]

# The archives of the packages, which all applications share. jobq gives each version of the bundler its own directory.
ARCHIVES = Path(__file__).with_name("archives")

# The engine has the SDK, without its dependencies, and the package `jobq` is the daemon's executable.
NEVER_BUNDLED = {"jobq", "jobq-sdk"}

# These have paths of the build machine, or times.
OMITTED_NAMES = {"direct_url.json", "uv_build.json", "uv_cache.json"}


def install(application: Application, compiler: Compiler, secrets: list[Path], notes: Notes) -> bundle.Packages:
    """Also prints notes about the dependencies that will differ from the application's own."""
    lock_file = versions.find_lock_file(application.root)
    # The path identifies the version of the bundler, on which the record's format depends.
    inputs = [os.fsencode(ARCHIVES), application.manifest.read_bytes(), lock_file.read_bytes() if lock_file else b""]
    key = hashlib.sha256(b"".join(inputs)).hexdigest()
    record_file = application.state_dir / "dependencies.json"
    record = json.loads(record_file.read_text()) if record_file.exists() else {}
    if not is_current(record, key):
        known_left_out = record.get("left_out")
        record = {"key": key, **resolve(application, lock_file, compiler, secrets)}
        # Most of this code is optional, and importing the rest gives an error that names its package.
        if record["left_out"] and record["left_out"] != known_left_out:
            notes.show(native_code.note(record["left_out"]))
        partial = record_file.with_suffix(".partial")
        partial.write_text(json.dumps(record))
        partial.replace(record_file)

    if differences := ", ".join(record["differences"]):
        notes.show(f"note: handlers get {differences}, to suit the sandbox, but {lock_file.name} has other versions")
    return bundle.Packages([Path(archive) for archive in record["archives"]], record["left_out"])


def is_current(record: dict, key: str) -> bool:
    # A local package can change without a change to pyproject.toml.
    if record.get("key") != key or record["has_local_package"]:
        return False
    return all(Path(archive).exists() for archive in record["archives"])


def resolve(application: Application, lock_file: Path | None, compiler: Compiler, secrets: list[Path]) -> dict:
    with tempfile.TemporaryDirectory() as scratch:
        target = Path(scratch, "packages")
        if has_dependencies(read_toml(application.manifest)):
            print("installing dependencies", file=sys.stderr)
            constraints = Path(scratch, "constraints.txt")
            constraints.write_text("\n".join(versions.constraints(lock_file)))
            excludes = Path(scratch, "excludes.txt")
            excludes.write_text("\n".join(NEVER_BUNDLED))
            run_uv(application, ["--constraints", str(constraints), "--excludes", str(excludes), "--target", str(target)])
        found = {canonicalize_name(each.name): each for each in importlib.metadata.distributions(path=[str(target)])}
        # A dependency may require the application, whose wheel could have files that it doesn't declare.
        omitted = {name for name, each in found.items() if local_path(each) == application.root}
        installed = {name: found[name] for name in sorted(found) if name not in omitted}
        local = [distribution for distribution in installed.values() if local_path(distribution)]
        for distribution in local:
            check_has_no_secret(distribution, secrets)

        return {
            "archives": [str(archive) for archive in archives_of(list(installed.values()), compiler)],
            "has_local_package": bool(local),
            "left_out": native_code.find(installed),
            "differences": versions.differences(lock_file, {name: each.version for name, each in installed.items()}),
        }


def has_dependencies(manifest: dict) -> bool:
    project = manifest.get("project", {})
    is_declared_elsewhere = "dependencies" in project.get("dynamic", []) or "poetry" in manifest.get("tool", {})
    return bool(project.get("dependencies")) or is_declared_elsewhere


def run_uv(application: Application, options: list[str]) -> None:
    command = ["uv", "pip", "install", "--quiet", "--system-certs", "--python", sys.executable, *TARGET, "--no-editable"]
    command += ["--requirements", "pyproject.toml", *options]
    # uv would otherwise rebuild a local package only if its own pyproject.toml has changed.
    for name in local_package_names(read_toml(application.manifest)):
        command += ["--reinstall-package", name]
    done = subprocess.run(command, cwd=application.root, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        in_engine = versions.engine_versions(only_native=False)
        fixed = [name for name in in_engine if name == "pydantic" or name in versions.engine_versions(only_native=True)]
        raise BuildError(
            f"cannot install the dependencies of pyproject.toml:\n{done.stderr}"
            f"They have to suit Python 3.14, the lock file if there is one, and the versions that the sandbox has: "
            f"{', '.join(f'{name} {in_engine[name]}' for name in fixed)}. "
            "If you have changed a version in pyproject.toml, update the lock file too, as with `uv lock`. "
            "Move the packages that only external handlers need to a dependency group, as with `uv add --group worker`."
        )


def local_package_names(manifest: dict) -> list[str]:
    sources = manifest.get("tool", {}).get("uv", {}).get("sources", {})
    names = [name for name, source in sources.items() if "path" in source or "workspace" in source]
    requirements = manifest.get("project", {}).get("dependencies", [])
    return names + [each.partition("@")[0].partition("[")[0].strip() for each in requirements if "file:" in each]


def local_path(distribution: importlib.metadata.Distribution) -> Path | None:
    """Returns the directory or file that a package was installed from, or None if it was downloaded."""
    url = urlsplit(json.loads(distribution.read_text("direct_url.json") or "{}").get("url", ""))
    return Path(unquote(url.path)).resolve() if url.scheme == "file" else None


def check_has_no_secret(distribution: importlib.metadata.Distribution, secrets: list[Path]) -> None:
    """Compares contents, because a package's build backend chooses its files and copies them."""
    contents = {secret.read_bytes() for secret in secrets if secret.is_file() and os.access(secret, os.R_OK)}
    for path, content in read_files(distribution).items():
        if content and content in contents:
            raise BuildError(f"{path} in the package {distribution.name} is a secret of jobq.toml: move it out of the package")


def archives_of(distributions: list[importlib.metadata.Distribution], compiler: Compiler) -> list[Path]:
    """Returns an archive of each package, with its bytecode. It creates those that aren't cached."""
    archives = [ARCHIVES / f"{each.name}-{each.version}-{fingerprint(each)}.zip" for each in distributions]
    missing = {archive: read_files(each) for archive, each in zip(archives, distributions) if not archive.exists()}
    if not missing:
        return archives

    print(f"compiling {len(missing)} of {len(archives)} dependencies", file=sys.stderr)
    all_files = {path: content for files in missing.values() for path, content in files.items()}
    bytecode = compiler.compile(all_files, bundle.PACKAGE_DIRECTORY)
    ARCHIVES.mkdir(exist_ok=True)
    for archive, files in missing.items():
        paths = [bundle.bytecode_path(path) for path in files if path.endswith(".py")]
        content = bundle.pack(files | {path: bytecode[path] for path in paths if path in bytecode}, stored={})
        # Another application may be creating the same archive.
        with tempfile.NamedTemporaryFile(dir=ARCHIVES, delete=False) as partial:
            partial.write(content)
        Path(partial.name).replace(archive)
    return archives


def fingerprint(distribution: importlib.metadata.Distribution) -> str:
    hashes = [f"{file} {file.hash and file.hash.value}" for file in distribution.files if is_needed(file)]
    return hashlib.sha256("\n".join(sorted(hashes)).encode()).hexdigest()[:16]


def read_files(distribution: importlib.metadata.Distribution) -> dict[str, bytes]:
    files = {str(file): file.read_binary() for file in distribution.files if is_needed(file)}
    # The original lists the omitted files too, whose hashes depend on the build machine.
    record = next(path for path in files if path.endswith(".dist-info/RECORD"))
    return files | {record: "".join(f'"{path}",,\n' for path in sorted(files)).encode()}


def is_needed(file: PurePosixPath) -> bool:
    is_script = file.parts[0] in ("bin", "..")
    is_native = file.suffix == ".so" or (".so." in file.name and file.parent.name.endswith(".libs"))
    return not (is_script or is_native or file.name in OMITTED_NAMES)
