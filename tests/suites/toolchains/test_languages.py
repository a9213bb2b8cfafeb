"""Builds every template with the commands in its README, and runs the result in a daemon.

A second project gets the hostile handler from languages/, which does whatever its payload names.
"""

import http.server
import json
import re
import shutil
import socket
import subprocess
import threading
from datetime import datetime

import pytest

from daemon import delay, output
from project import TEMPLATES, Project
from support.waiting import wait
from tools import HERE, REPO, execute

SETTINGS = """
[worker]
shutdown_grace = "1s"

[defaults]
timeout = "60s"
memory = "64MiB"
backoff = { base = "5s", max = "1h", jitter = 0.0 }
"""

# The job types. Their hyphens check that a name needn't be an identifier.
GOOD = "double-it"
HOSTILE = "hostile-one"

OUT_OF_RANGE = "`n` is -1, which is not in 0 to 1000000"

needs = pytest.mark.needs


@pytest.fixture(scope="module", params=TEMPLATES.values(), ids=list(TEMPLATES))
def template(request):
    return request.param


@pytest.fixture(scope="module")
def project(jobq, template, tmp_path_factory):
    project = Project(jobq, template, GOOD, tmp_path_factory.mktemp(template.lang))
    project.build()
    return project


@pytest.fixture(scope="module")
def hostile(jobq, template, tmp_path_factory):
    project = Project(jobq, template, HOSTILE, tmp_path_factory.mktemp(template.lang))
    sources = HERE / "languages" / (f"{template.lang}-program" if template.is_program else template.lang)
    for source in sources.rglob("*.*"):
        target = project.source / str(source.relative_to(sources)).replace("__name__", HOSTILE)
        assert target.exists(), f"{source} replaces no file of the template"
        target.write_text(source.read_text().replace("__name__", HOSTILE).replace("__ident__", HOSTILE.replace("-", "_")))
    project.build()
    return project


class Echo(http.server.BaseHTTPRequestHandler):
    """Returns what it was sent, with the status that the path names. A query may name the `Retry-After`."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("content-length") or 0))
        self.send_response(int(self.path.strip("/").split("?")[0]))
        self.send_header("content-type", self.headers.get("content-type") or "text/plain")
        self.send_header("content-length", str(len(body)))
        self.send_header("retry-after", self.path.partition("?retry-after=")[2] or "120")
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture(scope="module")
def origin():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Echo) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture(scope="module")
def daemon(new_daemon, project, hostile, origin):
    with new_daemon(SETTINGS) as daemon:
        daemon.deploy(project.plugin)
        daemon.deploy(hostile.plugin)
        daemon.configure(f'[jobs.{HOSTILE}]\nenqueue = ["{GOOD}"]\nhttp = ["{origin}"]\nenv.SENDER = "{HOSTILE}"\n')
        yield daemon


def do(daemon, action: str, *flags: str, attempts=1, **fields) -> dict:
    """Has the hostile handler perform an action, and returns the finished job."""
    job = daemon.attempt(HOSTILE, {"do": action, "type": GOOD} | fields, "--max-attempts", str(attempts), *flags)
    return daemon.finished(job["id"])


def result(job: dict):
    return json.loads(output(job))


def outcomes(job: dict) -> list[str]:
    return [attempt["outcome"] for attempt in job["attempts_log"]]


def state(job: dict) -> tuple:
    """The status, the number of attempts that count, and the outcome of the first attempt."""
    return job["status"], job["attempts"], outcomes(job)[0]


def printed(daemon, job: dict) -> str:
    return " ".join([job["error"] or "", *(line["message"] for line in daemon.logs(job))])


def steps_run(daemon, job: dict) -> list[str]:
    """The names that the work of the job's steps has logged, in all attempts."""
    return [line["message"].removeprefix("ran ") for line in daemon.logs(job) if line["message"].startswith("ran ")]


def payloads(daemon) -> list:
    return [json.loads(daemon.show(job["id"])["payload"]) for job in daemon.rows("list", "--type", GOOD)]


def assert_fatal(job: dict, text: str):
    assert (job["status"], job["attempts"]) == ("dead", 1), job
    assert text in job["error"]


def test_missing_tool_is_named(jobq, template, tmp_path):
    project = Project(jobq, template, GOOD, tmp_path)
    for name in ("sh", "dirname"):
        (project.bin / name).symlink_to(shutil.which(name))
    built = project.run(project.build_commands(), {"PATH": str(project.bin), "HOME": str(tmp_path)}, check=False)
    assert built.returncode != 0
    assert f"error: {template.tool} is missing" in built.stdout + built.stderr


@needs("project")
def test_own_tests(project):
    project.follow_readme()


def test_attempt_without_daemon(jobq, project):
    assert json.loads(execute(jobq, "plugin", "run", project.plugin, '{"n": 2}').stdout) == {"doubled": 4}


def test_ok(daemon):
    job = daemon.attempt(GOOD, {"n": 2})
    assert (outcomes(job), result(job)) == (["completed"], {"doubled": 4})


def test_log(daemon, template):
    logs = daemon.logs(daemon.attempt(GOOD, {"n": 3}))
    wanted = {"source": "stderr"} if template.is_program else {"source": "log", "level": "info"}
    # Some languages log `doubling 3, attempt 1 of 3`, others `doubling n=3 attempt=1`.
    assert any(wanted.items() <= line.items() and re.match(r"doubling (n=)?3\b", line["message"]) for line in logs), logs


def test_retry(daemon):
    job = daemon.attempt(GOOD, {"n": 2, "service": "down"})
    assert state(job) == ("failed", 1, "failed")
    assert "the service is down" in job["error"]
    assert 4 < delay(job) < 15


@needs("handler")
class TestHandler:
    def test_retry_after(self, daemon):
        job = daemon.attempt(GOOD, {"n": 2, "service": "busy"})
        assert (state(job), job["error"]) == (("failed", 1, "failed"), "the service is busy")
        assert 29 < delay(job) < 45

    def test_bad_payload(self, daemon):
        job = daemon.attempt(GOOD, {"m": 2})
        assert job["status"] == "dead" and job["error"].startswith("bad payload")

    def test_fatal(self, daemon):
        job = daemon.attempt(GOOD, {"n": -1})
        assert (state(job), job["error"]) == (("dead", 1, "failed"), OUT_OF_RANGE)

    def test_snooze(self, daemon):
        job = daemon.attempt(GOOD, {"n": 2, "service": "closed"})
        assert state(job) == ("pending", 0, "snoozed")
        assert 59 < delay(job) < 75

    def test_follow_up(self, daemon):
        follow_up = daemon.finished(result(do(daemon, "follow"))["id"])
        assert (follow_up["type"], result(follow_up)) == (GOOD, {"doubled": 42})

    @needs("exceptions")
    def test_refused_follow_up(self, daemon):
        job = do(daemon, "follow", type="not-granted")
        assert outcomes(job) == ["failed"] and re.match(r"Refused: .*`not-granted`", job["error"])

    @needs("exceptions")
    def test_thrown_text(self, daemon):
        job = do(daemon, "throw")
        assert outcomes(job) == ["failed"] and "a mere text" in job["error"].splitlines()[0]

    @needs("print")
    def test_last_line_without_newline(self, daemon):
        assert ("stdout", "no newline") in [(line["source"], line["message"]) for line in daemon.logs(do(daemon, "print"))]

    @needs("random")
    def test_random_differs(self, daemon):
        first, second = (result(do(daemon, "random"))["random"] for _ in range(2))
        assert all(a != b for a, b in zip(first, second, strict=True))

    def test_http_response(self, daemon, origin):
        job = do(daemon, "fetch", url=f"{origin}/201")
        assert result(job) == {"status": 201, "body": {"from": HOSTILE}, "type": "application/json"}

    def test_http_retry_after(self, daemon, origin):
        job = daemon.attempt(HOSTILE, {"do": "fetch", "url": f"{origin}/503"})
        assert job["status"] == "failed" and f"POST {origin} answered 503" in job["error"]
        assert 119 < delay(job) < 135

    def test_http_fatal(self, daemon, origin):
        job = do(daemon, "fetch", attempts=2, url=f"{origin}/404?secret")
        assert_fatal(job, f"POST {origin} answered 404")
        assert "secret" not in job["error"]

    def test_http_denied(self, daemon):
        with socket.create_server(("127.0.0.1", 0)) as witness:
            origin = f"http://127.0.0.1:{witness.getsockname()[1]}"
            assert_fatal(do(daemon, "fetch", attempts=2, url=f"{origin}/"), f"POST {origin}: ")
            witness.setblocking(False)
            with pytest.raises(BlockingIOError):
                witness.accept()

    def test_steps_outlive_attempts(self, daemon):
        """After a step, a sleep and a failure, the last attempt gets the value that the first one stored."""
        job = do(daemon, "steps", attempts=3)
        assert outcomes(job) == ["snoozed", "failed", "completed"]
        assert result(job) == {"at": 1, "key": f"{job['id']}:at"}
        assert payloads(daemon).count({"n": 1234}) == 1, "the job that the step enqueued must exist once"

    def test_sleep_cannot_be_swallowed(self, daemon):
        job = daemon.attempt(HOSTILE, {"do": "swallow_sleep"})
        assert state(job) == ("pending", 0, "snoozed")
        assert 29 < delay(job) / 86_400 < 31

    def test_failed_step_enqueues_nothing(self, daemon):
        before = payloads(daemon)
        job = do(daemon, "failed_step")
        assert result(job) == {"ignored": True}
        assert payloads(daemon) == before
        assert "because their step didn't finish: 1" in printed(daemon, job)

    def test_caught_failure(self, daemon):
        """The step `card` fails only in the first attempt, so running it again would pay twice."""
        job = do(daemon, "caught_failure", attempts=3)
        assert outcomes(job) == ["snoozed", "failed", "completed"]
        assert result(job) == {"caught": "declined"}

    def test_race_won_by_signal(self, daemon):
        """After the race, the handler waits for the loser, so the last attempt finds both signals."""
        job = daemon.attempt(HOSTILE, {"do": "race", "ms": 3_600_000})
        assert state(job) == ("pending", 0, "snoozed")
        daemon.command("signal", job["id"], "reject", '"too dear"')
        wait("the second attempt", lambda: len(outcomes(daemon.show(job["id"]))) == 2)
        daemon.command("signal", job["id"], "approve", "true")
        assert result(daemon.finished(job["id"])) == {"first": "reject", "value": "too dear"}

    def test_race_won_by_sleep(self, daemon):
        assert result(do(daemon, "race", ms=100)) == {"first": "deadline", "value": None}

    def test_signal(self, daemon):
        job = daemon.attempt(HOSTILE, {"do": "signal"})
        assert state(job) == ("pending", 0, "snoozed")
        value = {"by": "Zoë", "n": [1, 2]}
        daemon.command("signal", job["id"], "go", json.dumps(value, ensure_ascii=False))
        assert result(daemon.finished(job["id"])) == {"signal": value}

    def test_signal_timeout(self, daemon):
        assert result(do(daemon, "signal_timeout")) == {"timed_out": True}

    def test_uncaught_timeout(self, daemon):
        assert_fatal(do(daemon, "uncaught_timeout", attempts=2), "`go`")

    def test_children(self, daemon):
        jobs = result(do(daemon, "children"))["jobs"]
        children = [daemon.show(job.pop("id")) for job in jobs]
        assert [json.loads(child["payload"]) for child in children] == [{"n": 21}, {"n": -1}]
        assert jobs == [
            {"status": "completed", "result": {"doubled": 42}, "error": None},
            {"status": "dead", "result": None, "error": OUT_OF_RANGE},
        ]

    def test_foreign_job(self, daemon):
        id = daemon.attempt(GOOD, {"n": 2})["id"]
        assert_fatal(do(daemon, "foreign", attempts=2, id=id), id)

    @needs("promises")
    def test_overlapping_waits(self, daemon):
        """A running step finishes before the attempt ends, and one wait's timeout doesn't fail the next."""
        assert result(do(daemon, "overlapping_waits")) == ["done", "a", "b", "c"]

    @needs("promises")
    def test_unawaited_wait(self, daemon):
        assert_fatal(do(daemon, "unawaited_wait", attempts=2), "`go`")

    @needs("promises")
    def test_wait_in_race(self, daemon):
        assert result(do(daemon, "wait_in_race")) == {"first": "done"}


class Shop:
    """A daemon for the action `order`: charge, wait for the signal `packed`, ship in two tries, and refund after a 503.

    The variable VERSION selects one of three handlers. `renamed` calls the first step `pay` instead of `charge`, and
    `patched` does so behind the patch `rename`.
    """

    def __init__(self, daemon, origin: str):
        self.daemon = daemon
        self.origin = origin
        self.settings = daemon.directory / "jobq.toml"

    def redeploy(self, version: str):
        self.settings.write_text(SETTINGS)
        self.daemon.configure(f'[jobs.{HOSTILE}]\nhttp = ["{self.origin}"]\nenv = {{ SENDER = "shop", VERSION = "{version}" }}\n')

    def order(self, status: int) -> dict:
        """Returns a job that has been charged. Its attempts to ship will get this status."""
        payload = {"do": "order", "url": f"{self.origin}/{status}?retry-after=1"}
        job = self.daemon.attempt(HOSTILE, payload, "--max-attempts", "1")
        assert outcomes(job) == ["snoozed"], job
        return job

    def pack(self, job: dict) -> dict:
        self.daemon.command("signal", job["id"], "packed", "true")
        return self.daemon.finished(job["id"])

    def retry(self, job: dict) -> dict:
        self.daemon.command("retry", job["id"])
        return self.daemon.finished(job["id"])


@pytest.fixture(scope="module")
def shop_daemon(new_daemon, hostile):
    with new_daemon(SETTINGS) as daemon:
        daemon.deploy(hostile.plugin)
        yield daemon


@pytest.fixture
def shop(shop_daemon, origin):
    shop = Shop(shop_daemon, origin)
    shop.redeploy("original")
    return shop


@needs("orders")
class TestOrders:
    def test_refunded_order_is_not_shipped(self, shop):
        job = shop.pack(shop.order(503))
        assert_fatal(job, f"step `ship` failed: POST {shop.origin} answered 503")
        assert steps_run(shop.daemon, job) == ["charge", "ship", "ship", "refund"]
        assert printed(shop.daemon, job).count("a try of step `ship` failed") == 2

        retried = shop.retry(job)
        assert (retried["status"], retried["error"]) == ("dead", job["error"])
        assert len(outcomes(retried)) == len(outcomes(job)) + 1
        assert steps_run(shop.daemon, job) == ["charge", "ship", "ship", "refund"]

    def test_retry_repeats_uncaught_failure(self, shop):
        job = shop.pack(shop.order(404))
        assert_fatal(job, f"step `ship` failed: POST {shop.origin} answered 404")
        assert steps_run(shop.daemon, job) == ["charge", "ship"]
        assert steps_run(shop.daemon, shop.retry(job)) == ["charge", "ship", "ship"]

    def test_replay_cannot_leave_its_history(self, shop):
        job = shop.order(200)
        shop.redeploy("renamed")
        job = shop.pack(job)
        assert job["status"] == "dead" and job["error"].startswith("the replay has left its history"), job
        assert "`charge`" in job["error"]
        assert steps_run(shop.daemon, job) == ["charge"]

        shop.redeploy("original")
        assert shop.retry(job)["status"] == "completed"
        assert steps_run(shop.daemon, job) == ["charge", "ship"]

    def test_patch_spares_jobs_in_flight(self, shop):
        in_flight = shop.order(200)
        shop.redeploy("patched")
        new = shop.order(200)
        assert steps_run(shop.daemon, shop.pack(in_flight)) == ["charge", "ship"]
        assert steps_run(shop.daemon, shop.pack(new)) == ["pay", "ship"]


@needs("goroutines")
class TestGoroutines:
    def test_fan_out(self, daemon):
        job = do(daemon, "fan_out")
        assert (job["status"], outcomes(job)[0]) == ("completed", "snoozed"), job
        assert sorted(map(int, steps_run(daemon, job))) == list(range(100))

    def test_race_keeps_its_winner(self, daemon):
        job = do(daemon, "step_race")
        assert outcomes(job) == ["snoozed", "completed"]
        assert result(job) == {"before": "fast", "after": "fast"}
        assert sorted(steps_run(daemon, job)) == ["fast", "first", "last"]

    def test_timer_outside_steps(self, daemon):
        assert_fatal(do(daemon, "stray_timer", attempts=2), "reached step `late` after a timer")

    def test_panic_in_step_cannot_be_recovered(self, daemon):
        job = do(daemon, "panic_in_step")
        assert outcomes(job) == ["trapped"]
        assert "hostile to the end" in printed(daemon, job)


def test_panic(daemon, template):
    job = do(daemon, "panic")
    if "exceptions" in template.features:
        assert outcomes(job) == ["failed"]
        assert re.match(rf"\w*Error: hostile to the end\n +at handle \(\S*{HOSTILE}\.\w+:[\d:]+\)", job["error"])
    else:
        # A program may end a panic with an exit status, as Go's do.
        assert outcomes(job)[0] in (["trapped", "failed"] if template.is_program else ["trapped"])
        assert "hostile to the end" in printed(daemon, job)


def test_endless_loop(daemon):
    assert outcomes(do(daemon, "loop", "--timeout", "1s")) == ["timed_out"]


def test_memory_hog(daemon):
    job = do(daemon, "hog")
    assert job["status"] == "dead"
    assert outcomes(job) == ["out_of_memory"] or "memory" in printed(daemon, job).lower()


def test_still_serves(daemon):
    assert daemon.process.poll() is None
    test_ok(daemon)


@pytest.mark.measure
def test_measure(new_daemon, project):
    """Prints the figures for docs/languages/overview.md."""
    count = 5000
    with new_daemon(SETTINGS) as daemon:
        daemon.deploy(project.plugin)
        memory = daemon.attempt(GOOD, {"n": 2})["attempts_log"][0]["peak_memory_bytes"]
        lines = "".join(json.dumps({"type": GOOD, "payload": {"n": n}}) + "\n" for n in range(count))
        daemon.finished(daemon.command("enqueue", "--bulk", "-", stdin=lines).split()[-1])
        wait("all jobs", lambda: all(job["status"] == "completed" for job in daemon.rows("list", "--limit", str(count))))
        jobs = daemon.rows("list", "--limit", str(count))
    first = datetime.fromisoformat(min(job["started_at"] for job in jobs))
    last = datetime.fromisoformat(max(job["completed_at"] for job in jobs))
    rate = count / (last - first).total_seconds()
    print(f"plugin {project.plugin.stat().st_size / 1e6:.1f} MB, memory {memory / 1e6:.1f} MB, {rate:,.0f} jobs/s")


@needs("handler")
@needs("project")
def test_rebuild_on_save(jobq, project, tmp_path):
    def read_build() -> bytes:
        lines = []
        for line in dev.stdout:
            lines.append(line)
            assert not line.startswith("error:"), "".join(lines)
            if line.startswith(f"built plugins/{project.plugin.name}"):
                return (tmp_path / "plugins" / project.plugin.name).read_bytes()
        raise AssertionError("".join(lines))

    (tmp_path / "jobq.toml").write_text('[server]\nlisten = "off"\n')
    template = REPO / "guest-sdk" / ("js/ts-template" if project.template.lang == "ts" else f"{project.template.lang}/template")
    logging = [file for file in template.rglob("*") if file.is_file() and b"doubling" in file.read_bytes()]
    streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with subprocess.Popen([jobq, "dev", project.source], cwd=tmp_path, env=project.build_environment(), text=True, **streams) as dev:
        try:
            before = read_build()
            for file in logging:
                copy = project.source / file.relative_to(template)
                copy.write_text(copy.read_text().replace("doubling", "twice"))
            is_rebuilt = read_build() != before
        finally:
            dev.terminate()
    assert is_rebuilt
