"""Bundles the handlers of Python applications, with `jobq plugin build` and `jobq dev`."""

import re
import shutil
import sys
import zipfile

import pytest

import sdk
from application import EXTERNAL, Application, enqueue, wait_for_log, wait_for_result
from project import PYPI
from support.waiting import wait
from tools import REPO, UV, python_with

ENGINE_VERSIONS = dict(re.findall(r"^([\w-]+)==(\S+)", (REPO / "guest-sdk/python/engine/packages.txt").read_text(), re.M))


def returning(expression: str) -> str:
    return f"def handle(payload, ctx):\n    return {expression}\n"


class PythonApplication(Application):
    def depend_on(self, *requirements: str, more: str = "") -> None:
        manifest = f'{PYPI.empty_manifest}requires-python = ">=3.11"\ndependencies = {list(requirements)}\n{more}'
        self.write({"pyproject.toml": manifest})

    def declare(self, *patterns: str) -> None:
        self.depend_on(more=f"[tool.jobq]\ndata = {list(patterns)}\n")

    def add_package(self, name: str, source: str) -> None:
        """Makes a local package the only dependency."""
        manifest = f'[project]\nname = "{name}"\nversion = "1"\n[build-system]\nrequires = ["flit-core"]\n'
        manifest += 'build-backend = "flit_core.buildapi"\n'
        self.write({f"vendor/{name}.py": source, "vendor/pyproject.toml": manifest.replace("[build", 'description = ""\n[build')})
        self.depend_on(name, more=f'[tool.uv.sources]\n{name} = {{ path = "vendor" }}\n')

    def uv(self, *arguments: str):
        return self.execute(python_with(UV), "-m", "uv", "--system-certs", *arguments, "--python", sys.executable)

    def bundled_files(self, name: str) -> list[str]:
        names = zipfile.ZipFile(self.dir / f"plugins/{name}.pyz").namelist()
        return [name.removeprefix("app/") for name in names if name.startswith("app/") and "__pycache__" not in name]


@pytest.fixture
def app(jobq, tmp_path):
    return PythonApplication(jobq, PYPI, tmp_path)


def top_level_notes(built) -> list[str]:
    return [line for line in built.stderr.splitlines() if "top-level code" in line]


class TestModules:
    def test_shared_code_and_other_handlers(self, app):
        app.write({"src/shop/vat.py": "RATE = 19", "jobs/_shared.py": "UNIT = '%'", "jobs/test_a.py": "", "jobs/b.py": returning("1")})
        imports = "from shop.vat import RATE\nfrom ._shared import UNIT\nfrom jobs import b\n"
        app.write({"jobs/a.py": imports + returning("[RATE, UNIT, b.handle(None, None), __name__]")})
        assert not top_level_notes(app.build())
        assert app.plugins() == ["a.pyz", "b.pyz"]
        assert app.result("a") == [19, "%", 1, "jobs.a"]

    def test_a_handler_can_import_another_by_a_computed_name(self, app):
        app.write({"jobs/first.py": "import importlib\n" + returning("importlib.import_module('jobs.sec' + 'ond').RATE")})
        app.write({"jobs/second.py": "RATE = 19\n" + returning("2")})
        app.build()
        assert app.result("first") == 19

    def test_a_module_that_hides_a_standard_one(self, app):
        app.write({"queue.py": "", "jobs/a.py": returning("1")})
        app.build()
        app.write({"jobs/a.py": "import os, queue\n" + returning("1")})
        assert "queue.py has the name of a standard module" in app.build_error()

    def test_handlers_in_two_languages(self, app):
        app.write({"package.json": "{}", "jobs/a.py": returning("1"), "jobs/b.js": "export const handle = () => 2"})
        app.build()
        assert app.plugins() == ["a.pyz", "b.js"]

    def test_the_packages_of_the_engine_are_hidden(self, app):
        app.write({"jobs/a.py": "import lxml\n" + returning("1")})
        assert "add that to `dependencies` in pyproject.toml" in app.build_error()


class TestRebuilds:
    @pytest.fixture(autouse=True)
    def handlers(self, app):
        app.write({"jobs/a.py": returning("1"), "jobs/b.py": "RATE = 1\n" + returning("1")})

    def test_a_mention_or_a_test_is_not_an_import(self, app):
        app.write({"jobq.toml": '[jobs.outside]\nhandler = "external"', "jobs/outside.py": returning("1")})
        app.write({"jobs/a.py": returning("ctx.enqueue('b', 'b.pdf')"), "test_b.py": "from jobs import b, outside"})
        app.write({"shop/b.py": "import importlib.metadata", "shop/api.py": "from shop import b\nfrom .b import *"})
        app.build()
        app.write({"jobs/b.py": returning("2")})
        assert app.rebuilt() == ["b"]
        app.write({"jobs/outside.py": returning("2"), "test_b.py": "", "jobs/c.py": returning("3")})
        assert app.rebuilt() == ["c"]

    @pytest.mark.parametrize(
        "statement",
        [
            "from jobs import b; ctx.enqueue(b, {})",
            "from . import b",
            "import jobs.b as b",
            "from jobs.c import b",
            "from shop import b",
            "import importlib; b = importlib.import_module('.' + chr(98), 'jobs')",
            "b = __import__('jo' + 'bs.b').b",
            "import pydoc; b = pydoc.locate('jobs.b')",
            "import pydoc; b = pydoc.locate(f'jobs.{chr(98)}')",
            "import pydoc; b = pydoc.locate('sh' + 'op.b')",
            "import sys; sys.path.append('/jobq/app/jobs'); import b",
        ],
    )
    def test_an_imported_handler_is_never_stale(self, app, statement):
        app.write({"jobq.toml": '[jobs.a]\nenqueue = ["b"]'})
        app.write({"jobs/a.py": f"def handle(payload, ctx):\n    {statement}\n    return b.RATE"})
        app.write({"jobs/c.py": "from .b import handle\nfrom . import b"})
        if "shop" in statement or "'sh'" in statement:
            app.write({"shop.py": "from jobs import b"})
        app.build()
        app.write({"jobs/b.py": "RATE = 2\n" + returning("1")})
        app.build()
        assert app.result("a") == 2

    @pytest.mark.parametrize("statement", ["import pydoc; ab_test = pydoc.locate('shop.ab_test')", "from offers import *"])
    def test_a_module_that_is_named_like_a_test_is_bundled_if_a_string_names_it(self, app, statement):
        app.write({"shop/ab_test.py": "RATE = 2", "jobs/a.py": f"{statement}\n" + returning("ab_test.RATE")})
        if "offers" in statement:
            app.write({"offers/__init__.py": "__all__ = ['ab_test']", "offers/ab_test.py": "RATE = 2"})
        app.build()
        assert app.result("a") == 2

    def test_the_build_names_shared_code_that_may_import_every_handler(self, app):
        assert "every handler" not in app.build().stderr
        app.write({"shop.py": "DEBUG = False\nINSTALLED_APPS = ['jobs']"})
        assert "shop.py:2 may import every handler" in app.build().stderr

    def test_a_handler_that_no_code_names_comes_with_its_remedy(self, app):
        app.write({"jobs/a.py": "import pickle\n" + returning("pickle.loads(b'cjobs.b\\nRATE\\n.')")})
        app.build()
        assert "add an `import` statement for that handler" in app.attempt("a")["error"]

    def test_an_unchanged_bundle_is_loaded_again_for_other_settings(self, app):
        app.write({"jobs/a.py": "import os\nos.environ['KEY']\n" + returning("1"), "jobq.toml": "[jobs.a]\nenv.KEY = '1'"})
        app.build()
        assert app.rebuilt() == []
        app.write({"jobq.toml": ""})
        assert "KeyError" in app.build_error()


class TestFiles:
    @pytest.fixture(autouse=True)
    def handler(self, app):
        app.write({"jobs/a.py": returning("1")})

    def test_only_declared_data_is_packed(self, app):
        app.write({"service-account.json": "", "shop/vat.py": "", "shop/rates.json": ""})
        app.build()
        assert app.bundled_files("a") == ["jobs/a.py", "shop/vat.py"]

    @pytest.mark.parametrize(
        "pattern, expected",
        [
            ("*.db", ["a.db"]),
            ("**/*.db", ["a.db", "data/b.db", "data/old/c.db"]),
            ("data/*", ["data/b.db", "data/ca.pem"]),
            ("./data", ["data/b.db", "data/ca.pem", "data/old/c.db"]),
        ],
    )
    def test_patterns(self, app, pattern, expected):
        app.write(dict.fromkeys(["a.db", "data/b.db", "data/ca.pem", "data/old/c.db"], ""))
        app.declare(pattern)
        app.build()
        assert app.bundled_files("a") == [*expected, "jobs/a.py"]

    @pytest.mark.parametrize("is_repository", [False, True])
    def test_what_no_pattern_matches(self, app, is_repository):
        if is_repository:
            app.execute("git", "init")
        hidden = [".env", ".tools/a.py", "data/.token"]
        ignored = ["local.py", "raw/a.csv", "data/b.csv", "data/deep/c.csv"]
        others = ["token", "tls.key", "out/report", "tools/pyvenv.cfg", "tools/a.py", "__pycache__/local.pyc"]
        app.write(dict.fromkeys([*hidden, *ignored, *others, "data/a.csv", "venv/a.py"], "KEY=0123456789"))
        app.write({".gitignore": "local.py\nraw/\n*.csv", "data/.gitignore": "!a.csv", "tls.crt": ""})
        settings = '[server]\ntls = { cert = "tls.crt", key = "tls.key" }\n[jobs.a]\nsecrets.TOKEN = { file = "token" }\n'
        app.write({"jobq.toml": settings + 'dirs = [{ host = "out", guest = "/out", write = true }]'})
        # A hard link gives the file a second name, as `Token` would on a case-insensitive file system.
        (app.dir / "alias").hardlink_to(app.dir / "token")
        for number, target in enumerate([*hidden, *ignored, *others, "raw", ".tools"]):
            (app.dir / f"link{number}").symlink_to(target)
        app.declare("**")
        app.build()
        # The second build finds the first one's output.
        app.build()
        names = zipfile.ZipFile(app.dir / "plugins/a.pyz").namelist()
        assert "app/__pycache__/local.pyc" not in names
        assert app.bundled_files("a") == ["data/a.csv", "jobs/a.py", "pyproject.toml", "tls.crt", "venv/a.py"]

    def test_a_link_is_followed_only_within_the_application(self, app, tmp_path_factory):
        outside = tmp_path_factory.mktemp("outside")
        (outside / "key.py").touch()
        app.write({"common/a.txt": "", "data/b.txt": ""})
        links = {"inside": "../common", "outside": outside, "key": outside / "key.py", "loop": "loop", "up": "..", "none": "missing"}
        for name, target in links.items():
            (app.dir / "data" / name).symlink_to(target)
        app.declare("data")
        assert "links out of the application: data/key, data/outside/\n" in app.build().stderr
        assert app.bundled_files("a") == ["data/b.txt", "data/inside/a.txt", "jobs/a.py"]

    def test_git_decides_what_is_ignored(self, app):
        app.write(dict.fromkeys(["data/excluded", "data/personal", "data/forced", "data/nested/a", "data/nested/b"], ""))
        app.execute("git", "init")
        app.execute("git", "init", "data/nested")
        app.write({".git/info/exclude": "excluded\nforced", ".personal": "personal", "data/nested/.git/info/exclude": "b"})
        app.execute("git", "config", "core.excludesFile", app.dir / ".personal")
        app.execute("git", "add", "--force", "data/forced")
        app.declare("data")
        app.build()
        assert app.bundled_files("a") == ["data/forced", "data/nested/a", "jobs/a.py"]

    @pytest.mark.parametrize("rule, expected", [("/shop/local.py", []), ("shop/", ["local.py"])])
    def test_the_rules_of_the_repository_apply_unless_they_ignore_the_application(self, app, monkeypatch, rule, expected):
        app.execute("git", "init")
        app.write({".gitignore": rule})
        shop = PythonApplication(app.jobq, PYPI, app.dir / "shop")
        shop.write({"local.py": "", "jobs/a.py": returning("1")})
        # Git sets this for the hooks of a linked working tree.
        monkeypatch.setenv("GIT_DIR", str(app.dir / ".git"))
        shop.build()
        assert shop.bundled_files("a") == ["jobs/a.py", *expected]

    def test_only_a_repository_needs_git(self, app, monkeypatch, tmp_path_factory):
        programs = tmp_path_factory.mktemp("bin")
        (programs / "python3").symlink_to(sys.executable)
        git = shutil.which("git")
        monkeypatch.setenv("PATH", str(programs))
        app.build()
        app.execute(git, "init")
        assert "install Git" in app.build_error()

    def test_every_build_summarises_the_files(self, app):
        app.write({".gitignore": "b.csv", "data/a.csv": "", "data/b.csv": "", "service-account.json": ""})
        app.write({f"docs/{number}.md": "" for number in range(11)})
        app.declare("data")
        for _ in range(2):
            summary = app.build().stderr
            assert "data files in the bundles: data/a.csv\n" in summary
            assert "of pyproject.toml: docs/ (11 paths), pyproject.toml, service-account.json\n" in summary
            assert "ignored by Git: data/b.csv\n" in summary

    @pytest.mark.parametrize("pattern", ["missing/*", ".env", "ignored.json", "token", "../*"])
    def test_a_pattern_must_match_a_file_that_can_be_packed(self, app, pattern):
        app.write({".env": "", "ignored.json": "", ".gitignore": "ignored.json", "token": "0123456789"})
        app.write({"jobq.toml": '[jobs.a]\nsecrets.TOKEN = { file = "token" }'})
        app.declare(pattern)
        assert f"`{pattern}` in `tool.jobq.data` matches no file" in app.build_error()

    @pytest.mark.parametrize("table", ["data = 'a'", "data = ['']", "data = [1]", "date = []"])
    def test_a_malformed_declaration(self, app, table):
        app.depend_on(more=f"[tool.jobq]\n{table}")
        assert "takes only `data`, a list of patterns" in app.build_error()

    def test_an_ignored_handler(self, app):
        app.write({".gitignore": "a.py"})
        assert "jobs/a.py can't be bundled" in app.build_error()

    def test_the_application_is_not_packed_as_a_dependency(self, app):
        app.add_package("plugin", "")
        backend = '[build-system]\nrequires = ["flit-core"]\nbuild-backend = "flit_core.buildapi"\n'
        app.depend_on("plugin", more=f'description = ""\n{backend}[tool.uv.sources]\nplugin = {{ path = "vendor" }}\n')
        manifest = (app.dir / "vendor/pyproject.toml").read_text()
        app.write({"vendor/pyproject.toml": manifest.replace("[build", f'dependencies = ["app @ {app.dir.as_uri()}"]\n[build')})
        app.write({"app/__init__.py": "", "app/service-account.json": "", "jobs/a.py": "import app, plugin\n" + returning("1")})
        app.build()
        names = zipfile.ZipFile(app.dir / "plugins/a.pyz").namelist()
        assert [name.partition("-")[0] for name in names if name.startswith("packages/")] == ["packages/plugin"]

    def test_a_local_package_cannot_bring_in_a_secret(self, app):
        app.add_package("local", "")
        (app.dir / "vendor/local.py").unlink()
        app.write({"vendor/local/__init__.py": "", "vendor/local/token": "0123456789"})
        app.write({"jobq.toml": '[jobs.a]\nsecrets.TOKEN = { file = "vendor/local/token" }'})
        assert "local/token in the package local is a secret" in app.build_error()

    def test_concurrent_builds(self, app):
        app.build_concurrently()
        assert app.result("a") == 1

    def test_a_bundled_database_can_be_read_but_not_written(self, app):
        app.execute(sys.executable, "-c", "import sqlite3; sqlite3.connect('rates').executescript('create table t (x); insert into t values (19)')")
        query = "import sqlite3\n" + returning("sqlite3.connect('rates').execute({!r}).fetchall()")
        app.write({"jobs/a.py": query.format("select x from t"), "jobs/b.py": query.format("delete from t")})
        app.declare("rates")
        app.build()
        assert app.result("a") == [[19]]
        assert "readonly" in app.attempt("b")["error"]


class TestFailures:
    @pytest.mark.parametrize("first", ["", "print('hello')", "import os; os.urandom(1)", "open('/data/a')"])
    def test_a_handler_that_cannot_be_imported_replaces_nothing(self, app, first):
        app.write({"jobs/a.py": returning("'working'")})
        app.build()
        app.write({"jobs/a.py": f"{first}\nimport shop\n" + returning("1"), "shop.py": "\n\nimport missing"})
        error = app.build_error()
        assert "No module named 'missing'" in error and "shop.py:3" in error
        assert app.result("a") == "working"

    def test_a_script_is_not_hidden(self, app):
        app.write({"jobs/a.py": returning("1"), "plugins/a.py": returning("2")})
        assert "plugins/a.py already handles `a`" in app.build_error()


class TestSnapshot:
    def test_output_of_a_library_keeps_it(self, app):
        app.add_package("noisy", "import logging, sys, warnings\nprint('hi', sys.stderr.isatty())\nwarnings.warn('old')\nlogging.warning('x')")
        app.write({"jobs/a.py": "import noisy\n" + returning("1")})
        assert not top_level_notes(app.build())

    def test_a_library_with_a_random_value_is_named_with_its_cost(self, app):
        app.add_package("keyed", "import secrets\nKEY = secrets.token_hex()\nsum(n * n for n in range(3_000_000))")
        app.write({"jobs/a.py": "import keyed\n" + returning("keyed.KEY")})
        [note] = top_level_notes(app.build())
        assert re.search(r"imports keyed, which draws random numbers at keyed.py:2, .* takes roughly \d+ ms", note)
        assert app.result("a") != app.result("a")

    @pytest.mark.parametrize("value", ["'set' if time.time() else ''", "open('/data/mode').read()"])
    def test_a_library_sees_a_variable_that_was_set_after_the_pause(self, app, value):
        app.add_package("modal", "import os\nMODE = os.environ.get('MODE')")
        app.write({"data/mode": "set", "jobq.toml": '[jobs.a]\ndirs = [{ host = "data", guest = "/data" }]'})
        app.write({"jobs/a.py": f"import os, time\nos.environ['MODE'] = {value}\nimport modal\n" + returning("modal.MODE")})
        app.build()
        assert app.result("a") == "set"

    def test_reuse_is_suggested_unless_it_is_on(self, app):
        app.write({"jobs/a.py": "import time\ntime.time()\n" + returning("1")})
        assert "`reuse = true`" in app.build().stderr
        app.write({"jobq.toml": "[defaults]\nreuse = true"})
        notes = app.build().stderr
        assert "top-level code" not in notes and "`reuse" not in notes

    def test_a_changed_local_package_is_installed_again(self, app):
        app.write({"jobs/a.py": "import local\n" + returning("local.VALUE")})
        for value in (1, 2):
            app.add_package("local", f"VALUE = {value}")
            app.build()
            assert app.result("a") == value


class TestVersions:
    VERSIONS = "from importlib.metadata import version\n" + returning("[version('six'), version('pydantic')]")

    def test_resolution_picks_the_native_code_that_the_engine_has(self, app):
        app.depend_on("six==1.16.0", "pydantic")
        app.write({"jobs/a.py": "import pydantic_core\n" + self.VERSIONS})
        app.build()
        assert app.result("a") == ["1.16.0", ENGINE_VERSIONS["pydantic"]]

    @pytest.mark.parametrize("lock_file", ["uv.lock", "pylock.toml"])
    def test_the_lock_file_decides_except_for_native_code(self, app, lock_file):
        app.depend_on("six==1.15.0", "pydantic==2.11.7")
        app.uv("lock")
        app.depend_on("six", "pydantic")
        app.uv("lock")
        if lock_file != "uv.lock":
            app.uv("export", "--output-file", lock_file)
            (app.dir / "uv.lock").unlink()
        app.write({"jobs/a.py": "import pydantic_core\n" + self.VERSIONS})
        assert re.search(rf"handlers get .*pydantic=={ENGINE_VERSIONS['pydantic']}.*{lock_file} has other", app.build().stderr)
        assert app.result("a") == ["1.15.0", ENGINE_VERSIONS["pydantic"]]

    def test_an_impossible_pin_names_the_version_to_use(self, app):
        app.depend_on("pydantic==2.11.7")
        app.write({"jobs/a.py": returning("1")})
        assert f"pydantic {ENGINE_VERSIONS['pydantic']}" in app.build_error()

    @pytest.mark.parametrize("source", ["import bcrypt\n" + returning("1"), "def handle(payload, ctx):\n    import bcrypt"])
    def test_needed_native_code_fails_the_build(self, app, source):
        app.depend_on("bcrypt", "argon2-cffi")
        app.write({"jobs/a.py": source})
        error = app.build_error()
        assert "bcrypt (required by pyproject.toml) needs native code" in error and 'handler = "external"' in error
        assert "argon2-cffi-bindings (required by argon2-cffi)" in error
        assert "argon2" not in app.build_error()


class TestSdkPackage:
    def test_the_guide(self, app, tmp_path_factory):
        """Follows docs/guides/pypi.md."""
        guide = (REPO / "docs/guides/pypi.md").read_text()
        blocks = re.findall(r"^```(?:toml|python)\n(.*?)^```", guide, re.M | re.S)
        manifest, handler, shared, manifest_with_data, test = blocks
        app.write({"pyproject.toml": manifest})
        app.execute(app.jobq, "plugin", "new", "invoice", "--lang", "python")
        app.write({"jobs/invoice.py": handler, "shop/vat.py": shared, "test_invoice.py": test})
        app.build()
        assert app.execute(app.jobq, "plugin", "run", "plugins/invoice.pyz", '{"cents": 5000}').stdout == '"VAT: 950 cents"\n'

        app.write({"pyproject.toml": manifest_with_data, "templates/mail.html": "", "shop/rates.json": ""})
        app.build()
        assert {"templates/mail.html", "shop/rates.json"} <= set(app.bundled_files("invoice"))

        app.uv("add", sdk.vendor(sdk.wheel(), app.dir))
        app.uv("add", "--dev", "pytest")
        app.build()

        clone = PythonApplication(app.jobq, PYPI, tmp_path_factory.mktemp("clone"))
        tracked = app.clone(clone.dir)
        assert not [path for path in tracked if path.startswith(("plugins", ".jobq"))]
        clone.uv("sync", "--locked")
        clone.execute(clone.dir / ".venv/bin/pytest")

    def test_an_external_handler_under_dev(self, app):
        app.depend_on()
        app.uv("add", sdk.vendor(sdk.wheel(), app.dir))
        app.write({"jobq.toml": EXTERNAL, ".env": "LOCAL_KEY=0123456789", "shop.py": "WORD = 'one'"})
        shell = """subprocess.getoutput(f'printf "{shop.WORD} ${{#KEY}}"')"""
        app.write({"jobs/native.py": "import shop, subprocess\n" + returning(shell)})
        app.write({"jobs/a.py": "from jobq import Client\n" + returning("1")})
        with app.dev() as dev:
            wait_for_result(app, dev, "a", 1)
            assert enqueue(app, "native") == "one 10"
            app.write({"shop.py": "WORD = 'another'"})
            wait("the new code to run", lambda: enqueue(app, "native") == "another 10")
        assert app.plugins() == ["a.pyz"]


class TestDev:
    def test_shared_code_new_handlers_and_mistakes(self, app):
        app.write({"jobs/a.py": "from shop import handle", "shop.py": returning("1")})
        with app.dev() as dev:
            wait_for_result(app, dev, "a", 1)
            app.write({"shop.py": returning("2")})
            wait_for_result(app, dev, "a", 2)
            app.write({"jobs/b.py": returning("3")})
            wait_for_result(app, dev, "b", 3)

            app.write({"shop.py": "import missing"})
            wait_for_log(app, dev, "No module named 'missing'")
            assert enqueue(app, "a") == 2
        assert "No module named 'missing'" in app.build_error()

    def test_only_new_notes_are_printed(self, app):
        app.write({"jobs/a.py": returning("1")})
        with app.dev() as dev:
            wait_for_result(app, dev, "a", 1)
            app.write({"jobs/a.py": returning("2")})
            wait_for_result(app, dev, "a", 2)
            app.write({"rates.csv": ""})
            wait_for_log(app, dev, "pyproject.toml, rates.csv")
        log = (app.dir / "dev.log").read_text()
        assert log.count("data files in the bundles") == 1
        assert not re.search("pyproject.toml:.*jobq.db", log)

    # The watcher skips databases, unless they are bundled.
    @pytest.mark.parametrize("file", ["rates.txt", "rates.db"])
    def test_a_data_file_changes(self, app, file):
        app.write({"jobs/a.py": returning(f"open({file!r}).read()"), file: "old"})
        app.declare(file)
        app.build()
        with app.dev() as dev:
            # Once the watcher has rebuilt for this edit, only the data file can cause another build.
            wait_for_log(app, dev, "data files in the bundles")
            app.write({"jobs/a.py": returning(f"open({file!r}).read().upper()")})
            wait_for_result(app, dev, "a", "OLD")
            app.write({file: "new"})
            wait_for_result(app, dev, "a", "NEW")
