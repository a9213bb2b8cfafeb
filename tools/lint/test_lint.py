"""Adds files to a copy of the checkout that has no repository, and checks what the `lint` step makes of them."""

import shutil
import sys
import tempfile
import unittest
from pathlib import Path

from commands import CHECKOUT, run
from tree import checkout_files

GO_SDK = "guest-sdk/go/sdk"
OVERLAY = f"{GO_SDK}/bindings/build/_overlay"

# What to append to a correct file, and what the step then says.
SHELL_LINT = ("rm $1\n", "SC2086")
PYTHON_LINT = ("print(undefined)\n", "F821")
PYTHON_TYPE = ('COUNT: int = "one"\n', "[assignment]")
PYTHON_UNTYPED = ("def same(value):\n    return value\n", "[no-untyped-def]")
SCRIPT_LINT = ("debugger\n", "no-debugger")
SCRIPT_TYPE = ("Math.abs('one')\n", "TS2345")
SCRIPT_UNTYPED = ("export const same = (value) => value\n", "TS7006")
GO_LINT = ("func _(n int) { n = n }\n", "self-assignment")
GO_TYPE = ('var _ int = "one"\n', "cannot use")
RUST_LINT = ("const _: fn(&[u8]) -> bool = |bytes| bytes.len() == 0;\n", "len_zero")
RUST_TYPE = ('const _: u8 = "one";\n', "E0308")
RUST_WASM_LINT = (f'#[cfg(target_os = "wasi")]\n{RUST_LINT[0]}', "--target=wasm32-wasi")


def uses(*modules):
    """Returns a JavaScript module that imports these."""
    return "".join(f"export const m{index} = await import('{module}')\n" for index, module in enumerate(modules))


def imports(*modules):
    """Returns a Python module that imports these."""
    return f"import {', '.join(modules)}\n\nprint({', '.join(modules)})\n"


def go_file(package, *paths, tag=None):
    constraint = f"//go:build {tag}\n\n" if tag else ""
    return f"{constraint}package {package}\n\n" + "".join(f'import _ "{path}"\n' for path in paths)


class Case(unittest.TestCase):
    def setUp(self):
        self.top = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.changed = []
        for file in checkout_files():
            (self.top / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(CHECKOUT / file, self.top / file, follow_symlinks=False)

    def append(self, name, text):
        path = self.top / name
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as file:
            file.write(text)
        if text.startswith("#!"):
            path.chmod(0o755)
        self.changed.append(name)

    def move(self, old, new, *mistakes):
        (self.top / new).parent.mkdir(exist_ok=True)
        (self.top / old).rename(self.top / new)
        self.append(new, "".join(text for text, _ in mistakes))

    def lint(self, *names):
        result = run(sys.executable, "-B", "tools/lint", *names, cwd=self.top)
        return result.returncode, result.stdout + result.stderr

    def assert_passes(self):
        status, printed = self.lint(*self.changed)
        self.assertEqual(status, 0, printed)

    def assert_fails(self, name, *expected):
        status, printed = self.lint(name)
        self.assertEqual(status, 1, printed)
        for text in expected:
            self.assertIn(text, printed)

    def assert_catches(self, name, *mistakes):
        correct = (self.top / name).read_text()
        for text, expected in mistakes:
            with self.subTest(file=name, mistake=text):
                (self.top / name).write_text(correct + text)
                self.assert_fails(name, Path(name).name, expected)
        (self.top / name).write_text(correct)


class Files(Case):
    def test_a_file_of_an_unknown_kind_fails(self):
        for name, text in {"tools/added.rb": "puts 1\n", "tools/added": "#!/usr/bin/env perl\n"}.items():
            self.append(name, text)
            self.assert_fails(name, f"no check is known for {name}")

    def test_generated_frozen_and_ignored_files_are_exempt(self):
        for name in ("host/dashboard/dist/added.js", "tests/support/contract/added.rs", "packages/added.py"):
            self.append(name, "not code")
        self.assert_passes()

    def test_a_copy_of_an_old_file_is_new(self):
        self.append("tools/added.sh", (self.top / "tools/venv.sh").read_text())
        self.assert_catches("tools/added.sh", SHELL_LINT)

    def test_another_file_with_the_name_of_a_deleted_one_is_new(self):
        (self.top / "tools/api.sh").unlink()
        self.append("examples/api.sh", "#!/usr/bin/env bash\nset -euo pipefail\n")
        self.assert_catches("examples/api.sh", SHELL_LINT)


class Shell(Case):
    def test_scripts_and_sourced_files(self):
        self.move("tools/monitoring.sh", "tools/moved.sh", SHELL_LINT)
        self.append("tools/added", "#!/usr/bin/env bash\nsource tools/moved.sh\n")
        self.append(".ci/added.sh", 'greet() {\n  [[ -n $1 ]] && echo "$1"\n}\n')
        self.assert_passes()
        self.assert_catches("tools/added", SHELL_LINT)
        self.assert_catches(".ci/added.sh", SHELL_LINT)


class Python(Case):
    def test_sources_and_tests(self):
        bundler = "guest-sdk/python/bundler"
        self.move(f"{bundler}/dependencies.py", f"{bundler}/moved.py", PYTHON_LINT, PYTHON_TYPE, PYTHON_UNTYPED)
        sources = {
            f"{bundler}/added.py": imports("moved", "packaging.version"),
            "guest-sdk/python/sdk/jobq/added.py": imports("jobq.values.duration", "msgspec"),
            "guest-sdk/python/engine/builder/added.py": imports("builder.cache", "wasmtime"),
            "guest-sdk/python/engine/jobq_runtime/added.py": imports("jobq", "jobq_runtime.host", "wit_world.imports"),
            "tools/bench/harness/added.py": imports("harness.install", "psycopg", "support.ports"),
            "examples/django/shop/added.py": imports("django.db", "jobq", "shop.models"),
            "examples/go/added": "#!/usr/bin/env python3\n" + imports("example", "support.ports"),
        }
        for name, text in sources.items():
            self.append(name, text)
        self.append("tests/suites/drill/added.py", PYTHON_UNTYPED[0])
        self.assert_passes()
        for name in sources:
            self.assert_catches(name, PYTHON_TYPE)
        self.assert_catches(f"{bundler}/added.py", PYTHON_LINT, PYTHON_UNTYPED)
        self.assert_catches("tests/suites/drill/added.py", PYTHON_LINT)


class JavaScript(Case):
    def test_sources_and_tests(self):
        bundler = "guest-sdk/js/bundler"
        self.move(f"{bundler}/imports.js", f"{bundler}/moved.js", SCRIPT_LINT, SCRIPT_TYPE, SCRIPT_UNTYPED)
        self.move("host/dashboard/vite.config.ts", "host/dashboard/moved.ts", SCRIPT_LINT, SCRIPT_TYPE)
        sources = {
            f"{bundler}/added.js": uses("./moved.js", "esbuild", "node:fs"),
            "guest-sdk/js/sdk/src/added.js": uses("./errors.js", "undici"),
            "guest-sdk/js/engine/runtime/added.js": uses("#native", "#sdk/errors.js", "./node/network/socket.js"),
            "host/dashboard/src/added.tsx": uses("preact", "../moved") + "export const title = <b>{document.title}</b>\n",
            "tools/bench/jobs/js/jobs/added.js": uses("jobq-sdk", "pg", "zod"),
            "examples/express/added.ts": uses("./database.js", "express", "jobq-sdk", "jobq-sdk/testing"),
            "tools/added": "#!/usr/bin/env node\n" + uses("node:fs"),
        }
        for name, text in sources.items():
            self.append(name, text)
        self.append("tests/suites/sdk/added.js", SCRIPT_UNTYPED[0])
        self.assert_passes()
        for name in sources:
            self.assert_catches(name, SCRIPT_TYPE)
        self.assert_catches(f"{bundler}/added.js", SCRIPT_LINT, SCRIPT_UNTYPED)
        self.assert_catches("host/dashboard/src/added.tsx", SCRIPT_LINT)
        self.assert_catches("tests/suites/sdk/added.js", SCRIPT_LINT)


class Go(Case):
    def test_both_targets(self):
        self.move(f"{GO_SDK}/client/client.go", f"{GO_SDK}/client/moved.go", GO_LINT)
        sources = {
            f"{GO_SDK}/client/added.go": go_file("client"),
            f"{GO_SDK}/added_test.go": go_file("jobq", "testing"),
            f"{GO_SDK}/bindings/poller/added.go": go_file("poller", tag="wasip1"),
            f"{OVERLAY}/net/added.go": go_file("net"),
            "examples/go/jobs/files/added.go": go_file("main", "example.com/shop/jobq"),
            "tools/bench/jobs/go/jobs/insert/added.go": go_file("main", "github.com/jackc/pgx/v5"),
            "tests/suites/toolchains/go_sdk/added.go": go_file("main", "plugin.local/jobq"),
        }
        for name, text in sources.items():
            self.append(name, text)
        self.assert_passes()
        for name in sources:
            self.assert_catches(name, GO_LINT)
        self.assert_catches(f"{GO_SDK}/client/added.go", GO_TYPE)
        self.assert_catches(f"{GO_SDK}/bindings/poller/added.go", GO_TYPE)

    def test_a_mistake_that_only_wasip1_has(self):
        self.append(f"{GO_SDK}/added.go", 'package jobq\n\nimport "syscall"\n\nvar _ = syscall.Mlock\n')
        self.assert_fails(f"{GO_SDK}/added.go", "(wasip1)", "undefined: syscall.Mlock")

    def test_a_file_that_no_build_includes_fails(self):
        self.append(f"{GO_SDK}/added.go", go_file("jobq", tag="windows"))
        self.assert_fails(f"{GO_SDK}/added.go", "added.go can't be checked")


class Rust(Case):
    def add_module(self, root, text=""):
        name = str(Path(root).with_name("added.rs"))
        self.append(root, "mod added;\n")
        self.append(name, f"//! A new module.\n{text}")
        return name

    def test_the_sdk(self):
        self.move("guest-sdk/rust/sdk/src/error.rs", "guest-sdk/rust/sdk/src/error/mod.rs", RUST_LINT)
        name = self.add_module("guest-sdk/rust/sdk/src/lib.rs")
        self.assert_passes()
        self.assert_catches(name, RUST_LINT, RUST_TYPE, RUST_WASM_LINT)

    def test_a_plugin(self):
        name = self.add_module("plugins/src/flaky/src/lib.rs")
        self.assert_passes()
        self.assert_catches(name, RUST_WASM_LINT)

    def test_a_test_guest(self):
        name = "tests/support/guests/handlers/added.rs"
        self.append("tests/support/guests/Cargo.toml", '[[example]]\nname = "added"\npath = "handlers/added.rs"\n')
        self.append(name, "fn main() {}\n")
        self.assert_passes()
        self.assert_catches(name, RUST_WASM_LINT)

    def test_an_example(self):
        name = self.add_module("examples/rust/jobs/statement/src/lib.rs")
        self.assert_passes()
        self.assert_catches(name, RUST_WASM_LINT)

    def test_sources_without_a_manifest(self):
        name = self.add_module("tests/suites/toolchains/languages/rust/src/lib.rs")
        self.assert_passes()
        self.assert_catches(name, RUST_WASM_LINT)

    def test_a_tool(self):
        self.append("tools/added/Cargo.toml", '[package]\nname = "added"\nedition = "2024"\n\n[workspace]\n')
        self.append("tools/added/src/main.rs", "fn main() {}\n")
        self.assert_passes()
        self.assert_catches("tools/added/src/main.rs", RUST_LINT)
        self.append("tools/added/src/unused.rs", "")
        self.assert_fails("tools/added/src/unused.rs", "unused.rs can't be checked")

    def test_the_javascript_engine(self):
        name = self.add_module("guest-sdk/js/engine/src/lib.rs")
        self.assert_passes()
        self.assert_catches(name, RUST_WASM_LINT)


if __name__ == "__main__":
    unittest.main()
