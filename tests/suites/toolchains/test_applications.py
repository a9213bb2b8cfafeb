"""Bundles the handlers of JavaScript applications, with `jobq plugin build` and `jobq dev`."""

import contextlib
import json
import shutil
import subprocess
from pathlib import Path

import pytest

import sdk
from application import EXTERNAL, Application, enqueue, wait_for_log, wait_for_result
from project import NPM
from support.waiting import wait
from tools import HERE, TIMEOUT

HANDLER = "export const handle = () => 1"


class JavaScriptApplication(Application):
    def add_package(self, name: str, files: dict[str, str], **manifest) -> None:
        files = files | {"package.json": json.dumps({"name": name} | manifest)}
        self.write({f"node_modules/{name}/{path}": text for path, text in files.items()})


@pytest.fixture
def app(jobq, tmp_path):
    return JavaScriptApplication(jobq, NPM, tmp_path)


def warnings(built: subprocess.CompletedProcess) -> list[str]:
    return [line for line in built.stderr.splitlines() if line.startswith("warning:")]


class TestImports:
    def test_node_builds_are_picked(self, app):
        builds = {f"{name}.js": f"module.exports = '{name}'" for name in ("node", "browser", "module")}
        app.add_package("fields", builds, main="node.js", browser="browser.js", module="module.js")
        app.add_package("conditions", builds, exports={name: f"./{name}.js" for name in ("module", "browser", "node")})
        app.write({"jobs/a.js": "import a from 'fields'; import b from 'conditions'; export const handle = () => [a, b]"})
        app.build()
        assert app.result("a") == ["node", "node"]

    def test_missing_node_module_in_own_code(self, app):
        app.write({"jobs/a.js": f"import '../lib/run.js'; {HANDLER}", "lib/run.js": "\nimport 'child_process'"})
        error = app.build_error()
        assert "node:child_process is not available" in error and "lib/run.js:2" in error

    def test_missing_node_module_in_a_dependency(self, app):
        source = "import { execSync } from 'node:child_process'; export const run = () => execSync('true')"
        app.add_package("@scope/shell", {"index.js": source}, type="module")
        imported = "import { run } from '@scope/shell'; export const handle = () =>"
        app.write({"jobs/idle.js": f"{imported} typeof run", "jobs/uses.js": f"{imported} run()"})
        assert warnings(app.build()) == []
        assert app.result("idle") == "function"
        error = app.attempt("uses")["error"]
        assert "child_process" in error and 'handler = "external"' in error

    def test_a_plain_error_of_a_package_offers_a_worker(self, app):
        source = "export const probe = () => { throw new Error('no browser') }\nexport const check = () => { throw new TypeError('no') }"
        app.add_package("browser", {"index.js": source}, type="module")
        imported = "import { check, probe } from 'browser'; export const handle = () =>"
        app.write({"jobs/probe.js": f"{imported} probe()", "jobs/check.js": f"{imported} check()"})
        app.write({"jobs/own.js": "export function handle() { throw new Error('no') }"})
        app.build()
        assert ['handler = "external"' in app.attempt(name)["error"] for name in ("probe", "check", "own")] == [True, False, False]

    def test_a_note_about_top_level_code_names_only_lines_of_the_application(self, app):
        app.add_package("eager", {"index.js": "export const id = Math.random()"}, type="module")
        app.add_package("lazy", {"index.js": "export const newId = () => Math.random()"}, type="module")
        app.write({"jobs/a.js": "import { id } from 'eager'\nexport const handle = () => id"})
        app.write({"jobs/b.js": "import { newId } from 'lazy'\nconst id = newId()\nexport const handle = () => id"})
        [of_a, of_b] = [line for line in app.build().stderr.splitlines() if "top-level code" in line]
        assert "while it imports a package, so" in of_a and "at jobs/b.js:2, so" in of_b

    def test_addons_and_optional_packages_fail_when_used(self, app):
        source = "exports.addon = () => require('./fast.node'); exports.optional = () => require('not-installed')"
        app.add_package("native", {"index.js": source, "fast.node": "\x7fELF"})
        app.write({"jobs/a.js": """
            import { addon, optional } from 'native'
            export const handle = () => [addon, optional].map((load) => { try { load() } catch (e) { return e.code } })
        """})
        [warning] = warnings(app.build())
        assert "native loads a native addon" in warning
        assert app.result("a") == ["MODULE_NOT_FOUND"] * 2

    def test_commonjs_variables_do_not_collide(self, app):
        app.add_package("old", {"index.js": "module.exports = [require('path').sep, typeof __dirname, class A {}.name]"})
        app.write({"jobs/a.js": """#!/usr/bin/env node
            import old from 'old'
            const require = 1, __dirname = 2
            class A {}
            export const handle = () => [...old, require, __dirname, A.name]
        """})
        app.build()
        assert app.result("a") == ["/", "string", "A", 1, 2, "A"]

    def test_stack_traces_name_the_sources(self, app):
        app.add_package("thrower", {"index.js": "exports.a = 1\n\nexports.fail = () => {\n  throw new Error('no')\n}"})
        app.write({"jobs/a.ts": "import { fail } from 'thrower'\ntype T = 1\nexport function handle() {\n  fail()\n}"})
        app.build()
        error = app.attempt("a")["error"]
        assert "node_modules/thrower/index.js:4" in error and "jobs/a.ts:4" in error

    def test_locales(self, app):
        app.write({
            "package.json": '{"jobq": {"locales": ["de"]}}',
            "jobs/a.js": "const text = (1234.5).toLocaleString('de-DE'); export const handle = () => text",
        })
        app.build()
        assert app.result("a") == "1.234,5"


class TestPluginDirectory:
    def test_which_files_are_handlers(self, app):
        others = ["_shared.ts", "lib/shared.ts", "a.test.ts", "a.spec.js", "types.d.ts", "notes.md"]
        app.write({f"jobs/{name}": "" for name in others} | {"jobs/a.ts": HANDLER, "jobs/b.mjs": HANDLER})
        app.build()
        assert app.plugins() == ["a.js", "b.js"]

        app.write({"jobs/typo.ts": "export const handler = () => 1"})
        assert "jobs/typo.ts doesn't export `handle`" in app.build_error()

    def test_an_unchanged_bundle_is_not_written(self, app):
        app.write({"jobs/a.js": HANDLER})
        app.build()
        inode = (app.dir / "plugins/a.js").stat().st_ino
        assert app.build().stdout == "plugins/a.js is up to date\n"
        assert (app.dir / "plugins/a.js").stat().st_ino == inode

    def test_only_the_handlers_that_import_a_file_are_rebuilt(self, app):
        app.write({"jobs/a.js": HANDLER, "jobs/b.js": "export const handle = (_, ctx) => ctx.enqueue('a')"})
        app.write({"jobs/c.js": "export const handle = async () => (await import('./a.js')).handle()"})
        app.build()
        app.write({"jobs/a.js": "export const handle = () => 2"})
        assert app.rebuilt() == ["a", "c"]
        assert app.result("c") == 2

    @pytest.mark.parametrize(
        "source, change",
        [
            ("./lib/rate", {"lib/rate.js": "export default 2"}),
            ("./lib/rate", {"lib/rate.ts": "export default 2"}),
            ("rate", {"tsconfig.json": '{"compilerOptions": {"paths": {"rate": ["./two.js"]}}}'}),
            ("rate", {"local/rate.js": "export default 2"}),
            ("rate", {"node_modules/rate/package.json": '{"main": "two.js"}'}),
            ("rate", {"node_modules/rate/index.js": "export default 2"}),
        ],
    )
    def test_a_bundle_is_never_stale(self, app, source, change):
        app.write(dict.fromkeys(["lib/rate.js", "node_modules/rate/index.js"], "export default 1"))
        app.write(dict.fromkeys(["two.js", "node_modules/rate/two.js"], "export default 2"))
        app.write({"tsconfig.json": '{"compilerOptions": {"baseUrl": "local"}}'})
        app.write({"node_modules/rate/package.json": "{}", "rate.js": f"export {{ default }} from '{source}'"})
        app.write({"jobs/a.js": "import rate from '../rate.js'; export const handle = () => rate"})
        app.build()
        assert app.rebuilt() == []
        app.write(change)
        app.build()
        assert app.result("a") == 2

    @pytest.mark.parametrize("base", ["./base.jsonc", "./node_modules/settings/tsconfig.json"])
    def test_a_change_to_inherited_compiler_settings_is_noticed(self, app, base):
        app.write({"tsconfig.json": json.dumps({"extends": base}), "1.js": "export default 1", "2.js": "export default 2"})
        app.write({"jobs/a.js": "import rate from 'rate'; export const handle = () => rate"})
        for rate in (1, 2):
            app.write({base: json.dumps({"compilerOptions": {"paths": {"rate": [f"{app.dir}/{rate}.js"]}}})})
            app.build()
            assert app.result("a") == rate

    def test_a_new_file_that_a_computed_import_matches_is_bundled(self, app):
        app.write({"jobs/a.js": "export const handle = async (_, ctx) => (await import(`../texts/${ctx.jobType}.txt`)).default"})
        for name in ("other", "a"):
            app.write({f"texts/{name}.txt": name})
            app.build()
        assert app.result("a") == "a"

    def test_every_build_says_what_attempts_repeat(self, app):
        app.write({"jobs/a.js": "const url = process.env.URL\nexport const handle = () => url", "jobq.toml": "[jobs.a]\nenv.URL = 'x'"})
        for _ in range(2):
            notes = app.build().stderr
            assert "jobs/a.js:1, so the code from there on runs in every attempt" in notes and "`reuse = true`" in notes

    @pytest.mark.parametrize("script", ["a.js", "a.ts"])
    def test_a_hand_written_script_is_kept(self, app, script):
        app.write({"jobs/a.js": HANDLER, f"plugins/{script}": "// Mine."})
        assert f"plugins/{script}" in app.build_error()
        assert app.plugins() == [script] and (app.dir / "plugins" / script).read_text() == "// Mine."

    def test_leftovers_are_reported(self, app):
        app.write({"jobs/a.js": HANDLER, "jobs/b.js": HANDLER})
        app.build()
        (app.dir / "jobs/b.js").unlink()
        app.write({"plugins/a.wasm": ""})
        compiled, stale = warnings(app.build())
        assert "delete plugins/b.js" in stale and "plugins/a.wasm" in compiled

    def test_a_bundle_that_does_not_load_never_replaces_a_working_one(self, app):
        app.write({"jobs/a.js": HANDLER})
        app.build()
        app.write({"jobs/a.js": f"{HANDLER}\nthrow new Error('too early')"})
        assert "too early" in app.build_error()
        assert app.result("a") == 1

    def test_concurrent_builds(self, app):
        app.write({"jobs/a.js": HANDLER})
        app.build_concurrently()
        assert app.result("a") == 1

    def test_top_level_code_is_checked(self, app):
        app.write({"jobs/a.js": f"const started = Date.now()\n{HANDLER} + started"})
        assert "jobs/a.js:1" in app.build().stderr
        app.write({"jobs/a.js": f"{HANDLER}\nthrow new Error('too early')"})
        error = app.build_error()
        assert "too early" in error and "jobs/a.js:2" in error


class TestSdkPackage:
    def test_types(self, app):
        app.execute("npm", "install", sdk.tarball(), "typescript@7.1.2", "@types/node@26.6.13")
        app.execute(app.jobq, "plugin", "new", "double", "--lang", "ts")
        shutil.copy(HERE / "languages/ts/jobs/__name__.ts", app.dir / "hostile.ts")
        app.write({"jobs/double.test.ts": """
            import { Client } from 'jobq-sdk'
            import { attempt, fake } from 'jobq-sdk/testing'
            import { handle } from './double.js'
            await attempt(handle, { n: 2 }, fake())
            // @ts-expect-error
            await attempt(handle, { n: '2' }, fake())

            const client = new Client()
            const job = await client.enqueue('double', { n: 2 })
            const { doubled } = (await client.wait(job.id)).result
            // @ts-expect-error
            doubled.length
            // @ts-expect-error
            await client.enqueue('double', { n: '2' })
            // @ts-expect-error
            await client.enqueue('triple', { n: 2 })
        """})
        app.build()
        options = ["--noEmit", "--strict", "--module", "nodenext", "--types", "node"]
        app.execute("npx", "tsc", *options, *app.dir.glob("jobs/*.ts"))
        # This one takes job types from its payload, which only works without jobq.d.ts.
        app.execute("npx", "tsc", *options, "hostile.ts")

    def test_a_fresh_clone(self, app, tmp_path_factory):
        app.write({"jobs/a.js": HANDLER, "a.test.js": "import 'jobq-sdk/testing'", ".gitignore": "node_modules"})
        package = sdk.vendor(sdk.tarball(), app.dir)
        app.execute("npm", "install", package)
        app.build()

        clone = Application(app.jobq, NPM, tmp_path_factory.mktemp("clone"))
        tracked = app.clone(clone.dir)
        assert [path for path in tracked if path.startswith(("jobs", "plugins"))] == ["jobs/a.js", "jobs/jobq.d.ts"]
        clone.execute("npm", "ci")
        clone.execute("node", "--test")
        clone.build()
        assert clone.result("a") == 1

    def test_an_external_handler_under_dev(self, app):
        app.execute("npm", "install", sdk.tarball())
        app.write({"jobq.toml": EXTERNAL, ".env": "LOCAL_KEY=0123456789", "jobs/a.js": HANDLER})
        app.write({"lib/word.ts": "export const word: string = 'one'", "jobs/native.ts": """
            import { execSync } from 'node:child_process'
            import { word } from '../lib/word'
            export const handle = () => execSync(`printf "${word} \\${#KEY}"`, { encoding: 'utf8' })
        """})
        with app.dev() as dev:
            wait_for_result(app, dev, "a", 1)
            assert enqueue(app, "native") == "one 10"
            app.write({"lib/word.ts": "export const word = 'two'"})
            wait("the new code to run", lambda: enqueue(app, "native") == "two 10")
        assert app.plugins() == ["a.js"]
        wait("the worker to exit", lambda: not processes_in(app.dir))


class TestDev:
    @pytest.fixture
    def dev(self, app):
        app.write({"jobs/a.js": "export { handle } from '../lib/shared.js'", "lib/shared.js": HANDLER})
        with app.dev() as process:
            wait_for_result(app, process, "a", 1)
            yield process

    def test_shared_code_and_new_handlers(self, app, dev):
        app.write({"lib/shared.js": "export const handle = () => 2"})
        wait_for_result(app, dev, "a", 2)
        app.write({"jobs/b.ts": "export const handle = (): number => 3"})
        wait_for_result(app, dev, "b", 3)
        (app.dir / "jobs/b.ts").unlink()
        wait_for_log(app, dev, "delete plugins/b.js")

    def test_a_failed_build_keeps_the_working_version(self, app, dev):
        app.write({"lib/shared.js": "export { handle } from './later/added.js'"})
        wait_for_log(app, dev, "jobs/a.js could not be bundled")
        assert enqueue(app, "a") == 1
        app.write({"lib/later/added.js": "export const handle = () => 2"})
        wait_for_result(app, dev, "a", 2)

    def test_package_json_is_watched(self, app, dev):
        app.write({"package.json": '{"jobq": {"locale": "de"}}'})
        wait_for_log(app, dev, "`jobq.locale` is not a setting")

    @pytest.mark.parametrize("stop", ["terminate", "kill"])
    def test_the_bundler_ends_with_it(self, app, dev, stop):
        assert len(processes_in(app.dir)) > 1
        getattr(dev, stop)()
        dev.wait(TIMEOUT)
        wait("the bundler to exit", lambda: not processes_in(app.dir))


def processes_in(dir: Path) -> list[Path]:
    found = []
    for link in Path("/proc").glob("[0-9]*/cwd"):
        with contextlib.suppress(OSError):
            if link.readlink() == dir:
                found.append(link)
    return found
