"""Compiles the extension modules that are written in Rust with PyO3."""

import os
import shutil
from pathlib import Path

from .. import BuildError, sources
from ..commands import run

TARGET = "wasm32-wasip1"

# Describes the engine's interpreter, so that PyO3 needs none of its own.
PYO3_CONFIG = """\
implementation=CPython
version=3.14
shared=true
abi3=false
pointer_width=32
build_flags=
suppress_build_script_link_lines=true
"""

# Makes a shared library that leaves the symbols of Python and the C library for componentize-py to resolve.
SHARED_LIBRARY_FLAGS = [
    "-Crelocation-model=pic",
    "-Clink-self-contained=no",
    "-Ctarget-feature=-crt-static",
    "-Clink-arg=--experimental-pic",
    "-Clink-arg=-shared",
    "-Clink-arg=--unresolved-symbols=import-dynamic",
]


def pydantic_core(work: Path) -> dict[str, Path]:
    crate = sources.unpack("pydantic-core", work)
    return {"pydantic_core._pydantic_core": compile_crate(crate, work)}


def jiter(work: Path) -> dict[str, Path]:
    crate = sources.unpack("jiter", work) / "crates/jiter-python"
    return {"jiter.jiter": compile_crate(crate, work)}


def compile_crate(crate: Path, work: Path) -> Path:
    add_target()
    (work / "pyo3.txt").write_text(PYO3_CONFIG)
    # The standard library asks the linker for a C library, and gets an empty one.
    (work / "libc.a").write_text("!<arch>\n")

    cargo_home = os.environ.get("CARGO_HOME") or Path.home() / ".cargo"
    run(["cargo", "fetch", "--locked", "--target", TARGET], crate)
    registries = sorted(Path(cargo_home).glob("registry/src/*"))
    flags = [*SHARED_LIBRARY_FLAGS, f"-Lnative={work}", f"--remap-path-prefix={work}=/build"]
    flags += [f"--remap-path-prefix={registry}=/crates" for registry in registries]

    variables = {
        "CARGO_ENCODED_RUSTFLAGS": "\x1f".join(flags),
        "CARGO_PROFILE_RELEASE_PANIC": "abort",
        "CARGO_PROFILE_RELEASE_STRIP": "true",
        "CARGO_TARGET_DIR": str(work / "target"),
        "PYO3_BUILD_EXTENSION_MODULE": "1",
        "PYO3_CONFIG_FILE": str(work / "pyo3.txt"),
    }
    command = ["cargo", "rustc", "--release", "--locked", "--lib", "--crate-type", "cdylib", "--target", TARGET]
    run([*command, "--", "-Clink-arg=--no-export-dynamic", "-Clink-arg=-Bsymbolic"], crate, variables)
    [library] = (work / "target" / TARGET / "release").glob("*.wasm")
    return library


def add_target() -> None:
    # With this variable, Cargo builds the standard library from source.
    if "CARGO_UNSTABLE_BUILD_STD" in os.environ:
        return
    if Path(run(["rustc", "--print", "target-libdir", "--target", TARGET]).strip()).is_dir():
        return
    if not shutil.which("rustup"):
        raise BuildError(f"Rust has no standard library for {TARGET}; install it, or install Rust with rustup")
    run(["rustup", "target", "add", TARGET])
