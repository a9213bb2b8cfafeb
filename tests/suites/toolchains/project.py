"""The templates of `jobq plugin new`, and projects made from them."""

import dataclasses
import functools
import os
import re
import shutil
from pathlib import Path

import sdk
from tools import REPO, TOOLS, environment, execute


@dataclasses.dataclass
class Ecosystem:
    """What an application looks like in a language with scripts."""

    manifest: str
    empty_manifest: str
    bundle_extension: str
    # An application has no generated README, so these stand in for its sections.
    commands: dict[str, str]


NPM = Ecosystem(
    "package.json",
    '{"type": "module"}',
    "js",
    {
        "Build": "if grep -qsi dependencies package.json; then npm install; fi; jobq plugin build",
        "Test": 'node --test; for plugin in plugins/*.js; do jobq plugin run "$plugin" @cases.ndjson; done',
    },
)

PYPI = Ecosystem(
    "pyproject.toml",
    '[project]\nname = "app"\nversion = "0"\n',
    "pyz",
    {
        "Build": "jobq plugin build",
        "Test": '"$PYTHON_WITH_SDK" -m unittest; jobq plugin run plugins/*.pyz @cases.ndjson',
    },
)

ECOSYSTEMS = {"js": NPM, "python": PYPI, "ts": NPM}


@dataclasses.dataclass
class Template:
    lang: str
    # The program that the build needs and jobq doesn't install.
    tool: str
    # What the tests may ask of it. With "exceptions", an uncaught error is a retry instead of a trap.
    features: set[str]
    env: dict = dataclasses.field(default_factory=dict)

    def __post_init__(self):
        if not self.is_script:
            self.features.add("project")

    @property
    def is_program(self) -> bool:
        return "handler" not in self.features

    @property
    def is_script(self) -> bool:
        return self.lang in ECOSYSTEMS

    @property
    def ecosystem(self) -> Ecosystem:
        return ECOSYSTEMS[self.lang]


TEMPLATES = {
    "rust": Template("rust", "cargo", {"handler", "print", "random", "orders"}),
    "python": Template("python", "python3", {"handler", "exceptions", "print", "random"}),
    "js": Template("js", "node", {"handler", "exceptions", "random", "promises"}),
    "ts": Template("ts", "node", {"handler", "exceptions", "random"}),
    "go": Template("go", "python3", {"handler", "print", "random", "orders", "goroutines"}),
    "c": Template("c", "make", {"handler", "print", "orders"}),
    "zig": Template("zig", "make", {"handler"}),
    "rust-program": Template("rust", "cargo", set()),
    "rust-program-p1": Template("rust", "cargo", set(), {"TARGET": "wasm32-wasip1"}),
    "go-program": Template("go", "python3", set()),
    "c-program": Template("c", "make", set()),
    "zig-program": Template("zig", "make", set()),
}

class Project:
    """A new project. For a language with scripts, that is an application whose one handler is in jobs/."""

    def __init__(self, jobq: str, template: Template, name: str, parent: Path):
        self.template = template
        self.name = name
        self.dir = parent / name
        new = [jobq, "plugin", "new", name, "--lang", template.lang]
        if template.is_script:
            self.plugin = self.dir / f"plugins/{name}.{template.ecosystem.bundle_extension}"
            self.dir.mkdir()
            (self.dir / template.ecosystem.manifest).write_text(template.ecosystem.empty_manifest)
            execute(*new, cwd=self.dir)
        else:
            self.plugin = self.dir / f"{name}.wasm"
            execute(*new, *(["--program"] if template.is_program else []), "--dir", parent)

        # The commands of the README find jobq here.
        self.bin = parent / "bin"
        if not self.bin.exists():
            self.bin.mkdir()
            (self.bin / "jobq").symlink_to(jobq)

    def build_environment(self) -> dict:
        return environment() | self.template.env | (wasi_rust() if self.template.lang == "rust" else {})

    def build(self, check=True):
        return self.follow_readme("Build", self.build_environment(), check)

    def test(self, env: dict):
        if self.template.lang == "python":
            env = env | {"PYTHON_WITH_SDK": str(sdk.installed_for_python())}
        elif self.template.is_script:
            sdk.link_for_node(self.dir)
        return self.follow_readme("Test", self.test_environment() | env)

    def test_environment(self) -> dict:
        """Has the tools that the build installed on its PATH. The tests in Go and Zig need them."""
        pinned = REPO / "guest-sdk" / self.template.lang / "tools.txt"
        pins = set(pinned.read_text().split() if pinned.exists() else [])
        markers = TOOLS.glob("jobq-tools/*/installed")
        bins = [str(marker.parent / "bin") for marker in markers if set(marker.read_text().split(", ")) <= pins]
        return environment() | self.template.env | {"PATH": os.pathsep.join([*bins, os.environ["PATH"]])}

    def follow_readme(self, heading: str, env: dict, check=True):
        """Runs the commands under a heading of the README."""
        if self.template.is_script:
            commands = self.template.ecosystem.commands[heading]
        else:
            commands = re.search(rf"^## {heading}\n.*?^```sh\n(.*?)^```$", (self.dir / "README.md").read_text(), re.M | re.S)[1]
        env = env | {"PATH": f"{self.bin}{os.pathsep}{env['PATH']}"}
        return execute(shutil.which("bash"), "-euo", "pipefail", "-c", commands, cwd=self.dir, env=env, check=check)


@functools.cache
def wasi_rust() -> dict:
    """Returns the variables that select Debian's Rust, or none if rustup can get its WASI targets."""
    script = "source tools/wasi-rust.sh; add_wasi_targets >&2 || { install_wasi_rust >&2; wasi_rust_environment; }"
    printed = execute("bash", "-euo", "pipefail", "-c", script, cwd=REPO).stdout
    return dict(line.split("=", 1) for line in printed.splitlines())
