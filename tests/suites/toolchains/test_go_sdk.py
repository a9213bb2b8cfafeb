"""Tests the Go SDK's job types, reuse and build. test_languages.py has the tests that all languages share."""

import json
import re
import shutil

import pytest

from daemon import output
from project import TEMPLATES, Project
from support import go_modules
from support.postgres import program
from tools import HERE, REPO, environment, execute

TOTAL = """package main

import "plugin.local/jobq"

func main() { jobq.Handle(total) }

func total(ctx *jobq.Context, isParent bool) (sum int, err error) {
	if !isParent {
		return 0, jobq.Fatal("no disk")
	}
	id, _ := jobq.Step(ctx, "start", func() (string, error) { return ctx.Enqueue("total", false, nil) })
	jobs, err := jobq.WaitForJobs[int](ctx, "all", []string{id})
	for _, job := range jobs {
		if CONDITION {
			sum += job.Result
		}
	}
	return sum, err
}
"""


@pytest.fixture(scope="module")
def project(jobq, tmp_path_factory):
    project = Project(jobq, TEMPLATES["go"], "sdk", tmp_path_factory.mktemp("go"))
    shutil.copytree(HERE / "go_sdk", project.source, dirs_exist_ok=True)
    project.build()
    return project


@pytest.fixture
def run(jobq, project, tmp_path):
    """Returns a function that runs a job of one type for each payload, and returns their attempts."""

    def run(job_type: str, *payloads, reuse=True, settings="") -> list[dict]:
        (tmp_path / "jobq.toml").write_text(f"[jobs.{job_type}]\nreuse = {json.dumps(reuse)}\ntimeout = '10m'\n{settings}")
        (tmp_path / "payloads.ndjson").write_text("".join(json.dumps(payload) + "\n" for payload in payloads))
        command = [jobq, "plugin", "run", project.plugin, "@payloads.ndjson", "--type", job_type, "-o", "json"]
        done = execute(*command, cwd=tmp_path, check=False)
        print(done.stderr)
        return [case["run"] for case in json.loads(done.stdout)]

    return run


@pytest.fixture
def echo(servers) -> str:
    return servers["echo_plain"].removeprefix("tcp://")


def results(attempts: list[dict]) -> list:
    assert [attempt["error"] for attempt in attempts] == [None] * len(attempts)
    return [json.loads(attempt["result"]) for attempt in attempts]


def messages(attempt: dict) -> list[str]:
    return [line["message"] for line in attempt["log"]]


def follow_manual(jobq: str, parent) -> Project:
    """Writes each file of the manual's page to the path in its first line, and runs the page's last commands."""
    manual = (REPO / "docs/languages/go.md").read_text().replace("example.com/shop", "plugin.local")
    project = Project(jobq, TEMPLATES["go"], "orders", parent)
    go_modules.provide(project.dir, ["golang-github-jackc-pgx-v5-dev"])
    (project.dir / "db").mkdir()
    for file in re.findall(r"^```(?:go|toml)\n(.*?)^```$", manual, re.M | re.S):
        (project.dir / file.split()[1]).write_text(file)
    project.run(re.findall(r"^```sh\n(.*?)^```$", manual, re.M | re.S)[-1], project.test_environment())
    return project


@pytest.mark.usefixtures("project")  # Its build installs Go.
def test_the_example_of_the_manual_keeps_its_encrypted_connection(jobq, servers, tmp_path):
    shop = follow_manual(jobq, tmp_path)
    address = servers["postgres"].removeprefix("postgres://")
    url = f"postgres://shop:correct%20horse%20battery@{address}/postgres?sslmode="

    def query(sql: str) -> str:
        return execute(program("psql"), "--no-psqlrc", "--tuples-only", "--command", sql, url + "require").stdout.strip()

    query("CREATE TABLE orders (id bigint PRIMARY KEY, total bigint, session int DEFAULT pg_backend_pid())")
    (shop.dir / "authority.pem").write_text(servers["postgres_authority"])
    env = environment() | {"DATABASE_URL": url + "verify-full", "SSL_CERT_FILE": str(shop.dir / "authority.pem")}
    settings = (shop.dir / "jobq.toml").read_text().replace("db.example.com:5432", address)

    def record(ids: list[int], reuse: str) -> None:
        (shop.dir / "jobq.toml").write_text(settings.replace("reuse = true", f"reuse = {reuse}"))
        (shop.dir / "orders.ndjson").write_text("".join(json.dumps({"id": id, "total": 100}) + "\n" for id in ids))
        command = [jobq, "plugin", "run", shop.plugin, "@orders.ndjson", "--type", "record_order", "-o", "json"]
        cases = json.loads(execute(*command, cwd=shop.dir, env=env).stdout)
        # There is no denial, and no warning about the pool's goroutines.
        assert [messages(case["run"]) for case in cases] == [[f"recording id={id}"] for id in ids]

    record([1, 2, 3], reuse="true")
    assert query("SELECT count(DISTINCT session) FROM orders") == "1"
    record([4, 5], reuse="false")
    assert query("SELECT count(DISTINCT session) FROM orders") == "3"


class TestTypes:
    def test_a_type_without_a_function_is_told_the_others(self, run):
        [attempt] = run("resize", {})
        assert (attempt["outcome"], attempt["fatal"]) == ("failed", False)
        assert "`resize`, only for `ask`, `count`, `files`, `leave`," in attempt["error"]

    def test_registering_twice_names_the_type(self, run):
        [attempt] = run("count", "a", settings="env.REGISTER_TWICE = '1'")
        assert "called twice for the job type `count`" in attempt["error"]


class TestReuse:
    def test_main_runs_once_and_each_job_has_its_own_log(self, run):
        attempts = run("count", "a", "b")
        assert results(attempts) == [[1, 1], [1, 2]]
        assert [messages(attempt) for attempt in attempts] == [["counting a"], ["counting b"]]

    def test_is_off_by_default(self, run):
        assert results(run("count", "a", "b", reuse=False)) == [[1, 1], [1, 1]]

    def test_each_job_has_its_own_trace(self, new_daemon, project):
        traces = ["1" * 32, None, "2" * 32]
        daemon = new_daemon("[jobs.trace]\nplugin = 'sdk.wasm'\nreuse = true\n")
        shutil.copy(project.plugin, daemon.directory / "plugins")
        with daemon:
            for position, trace in enumerate(traces):
                flags = ["--traceparent", f"00-{trace}-{'a' * 16}-01"] if trace else []
                job = daemon.attempt("trace", {}, *flags)
                assert job["attempts_log"][0]["warm"] == (position > 0)
                assert json.loads(output(job))[3:35] == (trace or "")

    def test_an_earlier_context_cannot_act(self, run):
        attempts = run("stale", {}, {}, settings="enqueue = ['count']")
        assert results(attempts) == [None, [True] * 5]

    @pytest.mark.parametrize("state", ["runnable", "watching"])
    def test_a_goroutine_that_can_finish_does_so_in_its_own_job(self, run, state):
        first, second = run("leave", state, "nothing")
        assert (messages(first), messages(second), second["warm"]) == (["finished"], [], True)

    def test_a_parked_goroutine_stays(self, run):
        first, second = run("leave", "sleeping", "nothing")
        assert (messages(first), second["warm"]) == ([], True)

    def test_a_goroutine_in_a_wait_retires_the_instance(self, run):
        first, second = run("leave", "waiting", "nothing")
        assert (messages(first), second["warm"]) == ([], False)

    def test_a_reader_keeps_its_connection(self, run, echo):
        assert results(run("socket", echo, echo, echo, settings=f"tcp = ['{echo}']")) == ["1", "2", "3"]

    def test_nothing_grows_with_the_jobs(self, run, echo):
        measured = results(run("measure", *[echo] * 1000, settings=f"tcp = ['{echo}']"))
        objects_before, goroutines_before = measured[199]
        objects, goroutines = measured[999]
        assert goroutines == goroutines_before
        # A leak would be at least one object in each of the 800 jobs.
        assert objects - objects_before < 800


@pytest.mark.parametrize("reuse", [False, True])
class TestLeftWork:
    @pytest.mark.parametrize("state", ["napping", "selecting", "scheduled", "suspending"])
    def test_a_timer_that_is_about_to_fire_does(self, run, state, reuse):
        assert [messages(attempt) for attempt in run("leave", state, state, reuse=reuse)] == [["finished"]] * 2

    def test_a_reply_is_awaited(self, run, echo, reuse):
        assert messages(run("ask", echo, reuse=reuse, settings=f"tcp = ['{echo}']")[0]) == ["finished"]

    def test_idle_goroutines_neither_warn_nor_run(self, run, echo, reuse):
        attempts = run("leave", "sleeping", "pool", "ticking", reuse=reuse)
        attempts += run("socket", echo, reuse=reuse, settings=f"tcp = ['{echo}']")
        assert [(attempt["outcome"], messages(attempt)) for attempt in attempts] == [("completed", [])] * 4

    def test_a_step_that_nothing_waits_for_is_fatal(self, run, reuse):
        [attempt] = run("leave", "stepping", reuse=reuse)
        assert attempt["fatal"] and "step `late` hadn't begun" in attempt["error"]


@pytest.mark.parametrize(("condition", "status"), [('job.ID != ""', "dead"), ('job.Error == ""', "completed")])
def test_a_program_that_never_reads_a_status_gets_no_dead_child(jobq, tmp_path, condition, status):
    project = Project(jobq, TEMPLATES["go"], "total", tmp_path)
    (project.source / "main_test.go").unlink()
    (project.source / "main.go").write_text(TOTAL.replace("CONDITION", condition))
    project.build()
    (project.dir / "jobq.toml").write_text("[server]\nlisten = 'off'\n[jobs.total]\nenqueue = ['total']\n")
    parent = execute(jobq, "enqueue", "total", "true", cwd=project.dir).stdout.strip()
    execute(jobq, "run", "--drain", cwd=project.dir)
    assert json.loads(execute(jobq, "show", parent, "-o", "json", cwd=project.dir).stdout)["status"] == status


class TestBuild:
    """Each test builds the template in a module that has a dependency."""

    @pytest.fixture
    def shop(self, jobq, project, tmp_path):
        shop = Project(jobq, TEMPLATES["go"], "shop", tmp_path)
        (shop.dir / "go.mod").write_text("module plugin.local\n\ngo 1.24\n")
        (shop.source / "prices.go").write_text('package main\n\nimport _ "example.com/prices"\n')
        (tmp_path / "prices").mkdir()
        (tmp_path / "prices/go.mod").write_text("module example.com/prices\n\ngo 1.24\n")
        (tmp_path / "prices/prices.go").write_text("package prices\n")
        return shop

    REQUIRE = "go mod edit -require example.com/prices@v0.0.0 -replace example.com/prices=../prices"
    CHECK = "jobq plugin build; jobq plugin run plugins/shop.wasm @jobs/shop/cases.ndjson"

    def test_with_a_vendor_directory(self, shop):
        native = 'go build ./...; go vet ./...; go test ./...; test -z "$("$(go env GOROOT)/bin/gofmt" -l .)"'
        shop.run(f"{self.REQUIRE}; go mod vendor; rm -r ../prices; {native}; {self.CHECK}", shop.test_environment())

    def test_in_a_workspace(self, shop):
        shop.run(f"(cd ..; go work init shop prices); {self.CHECK}", shop.test_environment())

    def test_with_a_toolchain_in_the_module_cache(self, shop):
        """That is where `go` puts the release that go.mod asks for."""
        shop.run(f'{self.REQUIRE}; export GOMODCACHE="$(dirname "$(go env GOROOT)")"; {self.CHECK}', shop.test_environment())

    def test_does_not_depend_on_the_directory(self, shop):
        move = "cp plugins/shop.wasm ../before.wasm; rm -r plugins .jobq; cp -R . ../moved; cd ../moved"
        compare = "cmp plugins/shop.wasm ../before.wasm"
        shop.run(f"{self.REQUIRE}; jobq plugin build; {move}; jobq plugin build; {compare}", shop.test_environment())


def test_a_file_that_is_created_as_private_is_private(run, tmp_path):
    out = tmp_path / "out"
    out.mkdir()
    results(run("files", "/out", settings="dirs = [{ host = 'out', guest = '/out', write = true }]"))
    modes = {file.name: file.stat().st_mode & 0o777 for file in out.iterdir()}
    assert modes == {"temporary": 0o600, "narrowed": 0o600, "private": 0o600, "public": 0o644, "directory": 0o700}
    assert (out / "private").read_text() == "text"


def test_a_file_that_is_created_as_private_in_a_root_is_private(run, tmp_path):
    out = tmp_path / "out"
    out.mkdir()
    [is_refused_after_move] = results(run("root", "/out", settings="dirs = [{ host = 'out', guest = '/out', write = true }]"))
    modes = {str(file.relative_to(out)): file.stat().st_mode & 0o777 for file in out.rglob("*")}
    assert modes == {
        **dict.fromkeys(["exclusive", "directory/private", "all/inner/nested", "narrowed", "temporary"], 0o600),
        **dict.fromkeys(["directory", "all", "all/inner"], 0o700),
        **dict.fromkeys(["moved", "elsewhere"], 0o755),
        "public": 0o644,
    }
    assert (out / "directory/private").read_text() == "text"
    assert is_refused_after_move
