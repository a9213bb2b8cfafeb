"""The languages: each is a template, and what is peculiar about building it here."""

import dataclasses
import os
import pathlib
import shutil
import subprocess

HERE = pathlib.Path(__file__).resolve().parent
REPO = HERE.parent.parent
WASI_RUST = REPO / "tools/wasi-rust.sh"


@dataclasses.dataclass(frozen=True)
class Language:
    """A row of the table."""

    name: str
    # Of `jobq plugin new`.
    lang: str
    # The program that the build needs and jobq doesn't install.
    tool: str
    program: bool = False
    # Whether an error that nobody caught is a retry, instead of a trap.
    exceptions: bool = False
    # What its hostile handler can do beside that: "print", "random", "fetch", "steps", "promises".
    deeds: tuple = ()
    # Added to the environment of its commands.
    env: dict = dataclasses.field(default_factory=dict)
    # Prints the version of what builds it.
    version: str = "true"

    @property
    def template(self) -> str:
        return f"{self.lang}-program" if self.program else self.lang

    @property
    def hostile(self) -> pathlib.Path:
        """Files that replace those of the template, and do what no handler should."""
        return HERE / self.template


RUST_VERSION = "rustc --version | cut -d' ' -f1,2"
C_VERSION = "clang-22 --version | sed -n '1s/.*version \\([0-9.]*\\).*/clang \\1/p'"
ZIG_VERSION = "echo zig $(python3 -m ziglang version)"
GO_VERSION = "go version | cut -d' ' -f3"
QJS_VERSION = "npm ls --prefix jobq componentize-qjs | grep -o 'componentize-qjs@[0-9.]*' | tr @ ' '"

# What needs an interface of the host.
HOST_DEEDS = ("random", "fetch", "steps")

LANGUAGES = [
    Language("rust", "rust", "cargo", deeds=(*HOST_DEEDS, "print"), version=RUST_VERSION),
    Language("python", "python", "python3", exceptions=True, deeds=(*HOST_DEEDS, "print"), version="componentize-py --version"),
    Language("js", "js", "node", exceptions=True, deeds=(*HOST_DEEDS, "promises"), version=QJS_VERSION),
    Language("ts", "ts", "node", exceptions=True, deeds=HOST_DEEDS, version=QJS_VERSION),
    Language("go", "go", "python3", deeds=("fetch", "steps", "print", "random"), version=GO_VERSION),
    Language("c", "c", "make", deeds=("fetch", "steps", "print"), version=C_VERSION),
    Language("zig", "zig", "make", deeds=("fetch", "steps"), version=ZIG_VERSION),
    Language("rust-program", "rust", "cargo", program=True, version=RUST_VERSION),
    Language("rust-program-p1", "rust", "cargo", program=True, env={"TARGET": "wasm32-wasip1"}, version=RUST_VERSION),
    Language("go-program", "go", "python3", program=True, version=GO_VERSION),
    Language("c-program", "c", "make", program=True, version=C_VERSION),
    Language("zig-program", "zig", "make", program=True, version=ZIG_VERSION),
]


def environment(language: Language, cache: pathlib.Path) -> dict:
    """The environment for the commands of a README, with every tool's cache inside ours."""
    kept = {
        "XDG_CACHE_HOME": cache,
        "PIP_CACHE_DIR": cache / "pip",
        "npm_config_cache": cache / "npm",
        "GOCACHE": cache / "go-build",
        "GOPATH": cache / "go",
        "ZIG_GLOBAL_CACHE_DIR": cache / "zig",
        "CARGO_TARGET_DIR": cache / "rust",
    }
    env = {name: value for name, value in os.environ.items() if name not in ("RUSTFLAGS", "CARGO_BUILD_TARGET")}
    env.update({name: str(value) for name, value in kept.items()})
    env.update(npm_config_prefer_offline="true", npm_config_audit="false", npm_config_fund="false")
    env.update(PIP_DISABLE_PIP_VERSION_CHECK="1")
    env.update(language.env)
    return env


def with_installed_tools(language: Language, env: dict) -> dict:
    """Adds the tools that `jobq plugin build` has installed to the PATH. Native tests in Go and Zig need them."""
    pinned = REPO / "guest-sdk" / language.lang / "tools.txt"
    pins = pinned.read_text().split() if pinned.exists() else []
    markers = pathlib.Path(env["XDG_CACHE_HOME"]).glob("jobq-tools/*/installed")
    bins = [str(marker.parent / "bin") for marker in markers if set(marker.read_text().split(", ")) <= set(pins)]
    return env | {"PATH": os.pathsep.join([*bins, env["PATH"]])}


def bare_environment(dir: pathlib.Path) -> dict:
    """An environment without any build tool, created in `dir`."""
    dir.mkdir()
    for name in ("sh", "dirname"):
        (dir / name).symlink_to(shutil.which(name))
    return {"PATH": str(dir), "HOME": str(dir)}


def rustup_builds_for_wasi() -> bool:
    """Whether the toolchain has its targets for WASI, which are added if they can be had."""
    return subprocess.run(["bash", "-c", f'source "{WASI_RUST}" && add_wasi_targets']).returncode == 0


def debian_rust() -> dict:
    """What to add to the environment to build for WASI by Debian's toolchain."""
    script = f'source "{WASI_RUST}" && install_wasi_rust && wasi_rust_environment'
    printed = subprocess.run(["bash", "-euo", "pipefail", "-c", script], check=True, stdout=subprocess.PIPE, text=True)
    return dict(line.split("=", 1) for line in printed.stdout.splitlines())
