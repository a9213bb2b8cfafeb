"""Checks Go with `go vet`, which also checks types, both natively and for wasip1."""

import json
import os
import re
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path

from commands import CI_CACHE, output, run, venv
from tree import COPY, group, nearest

SDK = Path("guest-sdk/go/sdk")
SDK_MODULE = "plugin.local/jobq"
OVERLAY = SDK / "bindings/build/_overlay"
WASIP1 = {"GOOS": "wasip1", "GOARCH": "wasm"}
# Its database drivers don't build for wasip1.
NATIVE_ONLY = Path("tests/suites/sdk/go")


def check(files: list[Path]) -> Iterator[str]:
    tools = venv("go", (COPY / "guest-sdk/go/tools.txt").read_text())
    env = {
        "PATH": f"{tools}{os.pathsep}{os.environ['PATH']}",
        # guest-sdk/ci.sh has the same one.
        "GOCACHE": str(CI_CACHE / "go/cache"),
        "GOPROXY": "off",
        "GOTOOLCHAIN": "local",
    }
    overlaid = [file for file in files if file.is_relative_to(OVERLAY)]
    if overlaid:
        yield from check_overlay(overlaid, env | WASIP1)

    others = [file for file in files if file not in overlaid]
    for module, sources in group(others, lambda file: (nearest(file, "go.mod") or file).parent).items():
        if module != SDK:
            prepare(COPY / module)
        vetted = set()
        targets = [env] if module == NATIVE_ONLY else [env, env | WASIP1]
        for target in targets:
            built = built_files(sources, module, target)
            if built:
                packages = {str(COPY / file.parent) for file in built}
                yield from vet(sorted(packages), {COPY / file: file for file in built}, module, target)
            vetted.update(built)
        for file in sorted(set(sources) - vetted):
            yield f"{file} can't be checked, because its build constraints exclude it from the builds that we vet"


def built_files(files: list[Path], module: Path, env: dict[str, str]) -> list[Path]:
    """Returns the files that the target's build constraints select."""
    fields = ("GoFiles", "CgoFiles", "TestGoFiles", "XTestGoFiles", "InvalidGoFiles")
    template = "".join("{{range ." + field + "}}{{$.Dir}}/{{.}}\n{{end}}" for field in fields)
    directories = {COPY / file.parent for file in files}
    listed = output("go", "list", "-e", "-f", template, *directories, cwd=COPY / module, env=env).splitlines()
    return [file for file in files if str(COPY / file) in listed]


def vet(arguments: list[str], names: dict[Path, Path], module: Path, env: dict[str, str]) -> Iterator[str]:
    """Yields the findings in the keys of `names`, under their values. Fails if a package doesn't compile."""
    target = env.get("GOOS", "native")
    result = run("go", "vet", "-json", *arguments, cwd=COPY / module, env=env)
    if result.returncode != 0:
        yield f"{module} doesn't compile ({target}):\n{result.stderr}"
        return
    # It prints an object for each package, with a list of findings for each analyser.
    for report in re.findall(r"(?ms)^\{$.*?^\}$", result.stdout):
        for analysers in json.loads(report).values():
            for findings in analysers.values():
                for finding in findings:
                    path, position = finding["posn"].split(":", 1)
                    if Path(path) in names:
                        yield f"{names[Path(path)]}:{position}: {finding['message']} ({target})"


def check_overlay(files: list[Path], env: dict[str, str]) -> Iterator[str]:
    """These files become part of the standard library, so this vets its packages as a handler's build sees them."""
    work = COPY / "go-overlay"
    handler = COPY / SDK / "handler"
    handler.mkdir()
    (handler / "main.go").write_text("package main\n\nfunc main() {}\n")
    native = {name: value for name, value in env.items() if name not in WASIP1}
    output("go", "run", "./bindings/build", work / "out.wasm", handler, work, cwd=COPY / SDK, env=native)

    library = Path(output("go", "env", "GOROOT", cwd=COPY, env=env).strip(), "src")
    replaced = json.loads((work / "overlay.json").read_text())["Replace"]
    packages = sorted({str(file.parent.relative_to(OVERLAY)) for file in files})
    # The library's own tests use what the overlay removes.
    tests = {str(test): "" for package in packages for test in (library / package).glob("*_test.go")}
    (work / "vet.json").write_text(json.dumps({"Replace": replaced | tests}))
    names = {Path(replaced[str(library / file.relative_to(OVERLAY))]): file for file in files}
    yield from vet([f"-overlay={work / 'vet.json'}", *packages], names, SDK, env)


def prepare(module: Path) -> None:
    """Gives an application its copy of the SDK, as `jobq plugin build` does, and its libraries."""
    manifest = module / "go.mod"
    if not manifest.exists():
        manifest.write_text("module plugin.local\n\ngo 1.27\n")
    code = "".join(file.read_text() for file in module.rglob("*.go"))

    sdk_path = manifest.read_text().split("module ", 1)[1].split()[0] + "/jobq"
    if f'"{sdk_path}' in code:
        for file in [*(COPY / SDK).rglob("*.go"), *(COPY / SDK).rglob("*.s")]:
            copy = module / "jobq" / file.relative_to(COPY / SDK)
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_text(file.read_text().replace(SDK_MODULE, sdk_path))

    packages = [package for path, package in debian_packages().items() if f'"{path}' in code]
    if packages:
        output(sys.executable, "-B", "tests/support/python/go_modules.py", module, *packages, cwd=COPY)


def debian_packages() -> dict[str, str]:
    """Returns the Debian package of each module that the tests use. They have no Go proxy."""
    packages = {"modernc.org/sqlite": "golang-modernc-sqlite-dev"}
    for checks in COPY.glob("tests/suites/toolchains/libraries/go/*/checks.toml"):
        packages |= tomllib.loads(checks.read_text()).get("debian", {})
    return packages
