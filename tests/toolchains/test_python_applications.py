"""Bundles the handlers of Python applications, with `jobq plugin build` and `jobq dev`."""

import re
import sys
import zipfile

import pytest

from application import Application, enqueue, wait_for_log, wait_for_result
from project import PYPI
from tools import REPO, UV, python_with

ENGINE_VERSIONS = dict(re.findall(r"^([\w-]+)==(\S+)", (REPO / "engines/python/packages.txt").read_text(), re.M))


def returning(expression: str) -> str:
    return f"def handle(payload, ctx):\n    return {expression}\n"


class PythonApplication(Application):
    def depend_on(self, *requirements: str, more: str = "") -> None:
        manifest = f'{PYPI.empty_manifest}requires-python = ">=3.11"\ndependencies = {list(requirements)}\n{more}'
        self.write({"pyproject.toml": manifest})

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

    def test_editing_one_handler_leaves_the_others_alone(self, app):
        app.write({"jobs/first.py": returning("1"), "jobs/second.py": returning("2")})
        app.build()
        app.write({"jobs/second.py": returning("3")})
        assert "plugins/first.pyz is up to date" in app.build().stdout
        assert app.result("second") == 3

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


class TestFiles:
    def test_private_files_are_left_out(self, app):
        private = [".env", "prod.env", "db.sqlite3", "tls.key", "token", "ignored.json", "out/report", ".venv/a.py", "env/a.py"]
        private += ["id_rsa", "server.PEM", "prod.env.bak", "jobq.prod.toml", "local.py"]
        app.write({".git/info/exclude": "local.py"})
        (app.dir / "link.txt").symlink_to(".env")
        app.write(dict.fromkeys([*private, "env/pyvenv.cfg", "rates.db"], "0123456789"))
        settings = '[jobs.a]\nsecrets.TOKEN = { file = "token" }\ndirs = [{ host = "out", guest = "/out", write = true }]'
        app.write({".gitignore": "ignored.json\n!rates.db\n!jobq.toml", "jobq.toml": settings, "jobs/a.py": returning("1")})
        app.build()
        app.build()
        assert app.bundled_files("a") == ["jobs/a.py", "pyproject.toml", "rates.db"]

    def test_a_secret_is_left_out_under_any_name(self, app):
        settings = '[jobs.a]\nsecrets.TOKEN = { file = "token" }'
        app.write({"token": "0123456789", "jobq.toml": settings, "jobs/a.py": returning("1")})
        # A hard link gives the file a second name, as `Token` would on a case-insensitive file system.
        (app.dir / "alias").hardlink_to(app.dir / "token")
        app.build()
        assert app.bundled_files("a") == ["jobs/a.py", "pyproject.toml"]

    def test_concurrent_builds(self, app):
        app.write({"jobs/a.py": returning("1")})
        app.build_concurrently()
        assert app.result("a") == 1

    def test_a_build_names_the_files_that_it_starts_to_omit(self, app):
        app.write({".gitignore": "b.csv\nraw/", "data/a.csv": "", "data/b.csv": "", "raw/c": "", "jobs/a.py": returning("1")})
        assert "handlers won't see data/b.csv, raw/." in app.build().stderr
        assert "won't see" not in app.build().stderr
        app.write({"data/x.log": ""})
        assert "handlers won't see data/x.log." in app.build().stderr
        app.write({".env": ""})
        assert "handlers won't see .env." in app.build().stderr
        app.write({f"data/{number}.log": "" for number in range(11)})
        assert "and 1 more, which .jobq/python/omitted.json lists." in app.build().stderr
        assert "data/9.log" in (app.dir / ".jobq/python/omitted.json").read_text()

    @pytest.mark.parametrize("rule, expected", [("credentials.json", []), ("shop/", ["credentials.json"])])
    def test_the_rules_of_the_repository_apply_unless_they_ignore_the_application(self, jobq, tmp_path, rule, expected):
        (tmp_path / ".git").mkdir()
        (tmp_path / ".gitignore").write_text(rule)
        app = PythonApplication(jobq, PYPI, tmp_path / "shop")
        app.write({"credentials.json": "", "jobs/a.py": returning("1")})
        app.build()
        assert app.bundled_files("a") == [*expected, "jobs/a.py", "pyproject.toml"]

    def test_a_bundled_database_can_be_read_but_not_written(self, app):
        app.execute(sys.executable, "-c", "import sqlite3; sqlite3.connect('rates').executescript('create table t (x); insert into t values (19)')")
        query = "import sqlite3\n" + returning("sqlite3.connect('rates').execute({!r}).fetchall()")
        app.write({"jobs/a.py": query.format("select x from t"), "jobs/b.py": query.format("delete from t")})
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
        assert "bcrypt (required by pyproject.toml) needs native code" in error and "external worker" in error
        assert "argon2-cffi-bindings (required by argon2-cffi)" in error


class TestSdkPackage:
    def test_the_guide(self, app):
        """Follows docs/guides/pypi.md."""
        guide = (REPO / "docs/guides/pypi.md").read_text()
        blocks = re.findall(r"^```(?:toml|python)\n(.*?)^```", guide, re.M | re.S)
        manifest, *sources = blocks
        app.write({"pyproject.toml": manifest})
        assert ".jobq/python-sdk" in app.execute(app.jobq, "plugin", "new", "invoice", "--lang", "python").stderr
        app.write(dict(zip(["jobs/invoice.py", "shop/vat.py", "test_invoice.py"], sources, strict=True)))
        app.build()
        assert app.execute(app.jobq, "plugin", "run", "plugins/invoice.pyz", '{"cents": 5000}').stdout == '"VAT: 950 cents"\n'

        app.execute("git", "init")
        untracked = app.execute("git", "ls-files", "--others", "--exclude-standard", ".jobq").stdout
        assert untracked == ""
        app.uv("add", "--dev", "pytest")
        app.uv("add", "--dev", "--editable", ".jobq/python-sdk")
        app.execute(app.dir / ".venv/bin/pytest")
        app.build()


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
