"""Checks the Rust outside the workspace with Clippy, for the targets that it is built for."""

import json
import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from commands import CACHE, CHECKOUT, output, prerequisite, run
from tree import COPY, group, nearest

SDK = Path("guest-sdk/rust/sdk")
ENGINE = Path("guest-sdk/js/engine")

NATIVE = ["--all-targets"]
WASIP1 = ["--target=wasm32-wasip1"]
WASIP2 = ["--target=wasm32-wasip2"]

# The crates that `jobq plugin build` doesn't build. Unit tests run natively.
BUILDS = {
    ENGINE: [WASIP1],
    SDK: [[*NATIVE, "--all-features"], [*WASIP2, "--all-features", "--lib", "--examples"]],
    Path("plugins/src"): [NATIVE, WASIP1],
    Path("tests/support/guests"): [[*WASIP1, "--all-targets"], [*WASIP2, "--all-targets"]],
}

ENV = {
    "CARGO_TARGET_DIR": str(CACHE / "target"),
    # Tokio needs this for sockets on WASI. With the cap, an older file can't stop the build.
    "RUSTFLAGS": "--cfg tokio_unstable --cap-lints warn",
    # As in the engine's build.sh.
    "RUSTC_BOOTSTRAP": "jobq_javascript",
    "RQUICKJS_SYS_NO_WASI_SDK": "1",
    "CC_wasm32_wasip1": "clang-22",
    "AR_wasm32_wasip1": "ar",
    "CFLAGS_wasm32_wasip1": "--target=wasm32-wasi -w",
}


def without_workspace(files: list[Path]) -> list[Path]:
    """Drops the Rust files that the gate's `clippy` step covers."""
    metadata = json.loads(output("cargo", "metadata", "--no-deps", "--format-version=1", cwd=CHECKOUT))
    roots = [Path(target["src_path"]).resolve() for package in metadata["packages"] for target in package["targets"]]
    directories = {root.parent for root in roots}
    return [file for file in files if file.suffix != ".rs" or directories.isdisjoint((CHECKOUT / file).parents)]


def check(files: list[Path]) -> Iterator[str]:
    prerequisite("source tools/wasi-rust.sh; add_wasi_targets")
    for crate, sources in group(files, crate_of).items():
        workspace = prepare(crate)
        compiled: set[Path] = set()
        new = {COPY / file for file in sources}
        for build in builds_of(crate):
            result = run("cargo", "clippy", "--quiet", "--message-format=json", *build, cwd=COPY / crate, env=ENV)
            for message in map(json.loads, result.stdout.splitlines()):
                if message["reason"] == "compiler-artifact" and message["package_id"].startswith("path+"):
                    compiled |= inputs_of(Path(message["filenames"][0]), workspace)
                if message["reason"] == "compiler-message" and is_finding(message["message"], new, workspace):
                    yield f"In {crate}, with {' '.join(build)}:\n{message['message']['rendered']}"
            if result.returncode != 0:
                yield f"{crate} doesn't compile with {' '.join(build)}:\n{result.stderr}"
                break
        else:
            for file in sorted(new - compiled):
                yield f"{file.relative_to(COPY)} can't be checked, because no build of {crate} includes it"


def crate_of(file: Path) -> Path:
    """Returns the crate's directory. The tests copy sources that have no manifest over those of a template."""
    if manifest := nearest(file, "Cargo.toml"):
        return manifest.parent
    return next((directory.parent for directory in file.parents if directory.name == "src"), file.parent)


def builds_of(crate: Path) -> list[list[str]]:
    for directory, builds in BUILDS.items():
        if crate.is_relative_to(directory):
            return builds
    is_guest = re.search(r"cdylib|jobq-guest|-program\"", (COPY / crate / "Cargo.toml").read_text())
    return [NATIVE, WASIP2] if is_guest else [NATIVE]


def prepare(crate: Path) -> Path:
    """Adds what the crate's usual build would add, and returns the directory of its workspace."""
    directory = COPY / crate
    manifest = directory / "Cargo.toml"
    if crate == ENGINE:
        prerequisite("command -v clang-22 && [[ -d /usr/include/wasm32-wasi ]] || apt_install clang-22 wasi-libc")
        output(directory / "build.sh", "--sources", cwd=directory)
    if not manifest.exists():
        template = "program" if (directory / "src/main.rs").exists() else "template"
        text = (COPY / "guest-sdk/rust" / template / "Cargo.toml.in").read_text().replace("__ident__", "new")
        manifest.write_text(text.replace("[lib]", '[lib]\npath = "lib.rs"') if (directory / "lib.rs").exists() else text)

    for parent in (crate, *crate.parents[:-1]):
        outer = COPY / parent / "Cargo.toml"
        if outer.exists() and "workspace" in tomllib.loads(outer.read_text()):
            sdk = outer.with_name("jobq-guest")
            if 'path = "jobq-guest"' in outer.read_text() and not sdk.exists():
                sdk.symlink_to(COPY / SDK)
            return outer.parent
    with manifest.open("a") as file:
        file.write(f'\n[workspace.dependencies]\njobq-guest = {{ path = "{COPY / SDK}" }}\n')
    return directory


def is_finding(diagnostic: dict[str, Any], new: set[Path], workspace: Path) -> bool:
    """Whether this is a compiler error, or a warning about a new file or a macro that one calls."""
    if diagnostic["level"] == "error":
        return True
    spans = [span for span in diagnostic["spans"] if span["is_primary"]]
    while spans:
        span = spans.pop()
        if (workspace / span["file_name"]).resolve() in new:
            return True
        if span["expansion"]:
            spans.append(span["expansion"]["span"])
    return False


def inputs_of(artifact: Path, workspace: Path) -> set[Path]:
    """Returns the files that rustc read for an artifact. It lists them beside it, as rules for Make."""
    hash_of_build = artifact.stem.rpartition("-")[2]
    rules = "".join(file.read_text() for file in artifact.parent.glob(f"*{hash_of_build}.d"))
    return {(workspace / name).resolve() for name in re.findall(r"(?m)^(\S+):$", rules)}
