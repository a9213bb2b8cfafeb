"""`python -m jobq worker`, in applications that the tests write."""

import os
import subprocess
import sys
import tempfile
import textwrap
from collections.abc import Callable
from contextlib import suppress
from itertools import product
from pathlib import Path
from typing import Any

import jobq
from jobq import Job, WrongState

from .daemon import WAIT_TIMEOUT, DaemonTest, wait_until

SETTINGS = '[jobs.work]\nhandler = "external"\n'
BOTH_EXTERNAL = SETTINGS + '[jobs.other]\nhandler = "external"\n'
ECHO = "def handle(payload): return payload"

# This runs until the test creates the file `finish`.
SLOW = """
    import os, time

    def handle(payload):
        open("begun", "w").close()
        while not os.path.exists("finish"):
            time.sleep(0.01)
        return "finished"
"""


class CommandTest(DaemonTest):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jobq-application-")))
        self.output_file = self.root / "output.txt"

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(textwrap.dedent(text))

    def launch(self, *arguments: str, **variables: str) -> subprocess.Popen[bytes]:
        env = {name: value for name, value in os.environ.items() if not name.startswith("JOBQ")}
        env |= {"JOBQ_URL": self.daemon.url, "PYTHONPATH": str(Path(jobq.__file__).parents[1]), **variables}
        # Without -B, a file that is rewritten within a second could keep its old bytecode.
        command = [sys.executable, "-B", "-m", "jobq", "worker", *arguments]
        with open(self.output_file, "w") as file:
            self.process = subprocess.Popen(
                command, cwd=self.root, env=env, stdin=subprocess.PIPE, stdout=file, stderr=file
            )
        self.enterContext(self.process)
        self.addCleanup(self.process.kill)
        return self.process

    def output(self) -> str:
        return self.output_file.read_text()

    def while_running(self, what: str, holds: Callable[[], bool]) -> None:
        """Like `wait_until`, but fails at once if the command ends."""

        def holds_in_time() -> bool:
            has_ended = self.process.poll() is not None
            if holds():
                return True
            self.assertFalse(has_ended, self.output())
            return False

        wait_until(what, holds_in_time)

    def run_job(self, type: str = "work", payload: object = None) -> Job:
        id = self.client.enqueue(type, payload, max_attempts=1, timeout=WAIT_TIMEOUT).id
        self.addCleanup(self.cancel_unless_ended, id)
        self.while_running("the job has ended", lambda: self.client.get(id).has_ended)
        return self.client.get(id)

    def cancel_unless_ended(self, id: str) -> None:
        with suppress(WrongState):
            self.client.cancel(id)

    def result(self, type: str = "work", payload: object = None) -> Any:
        job = self.run_job(type, payload)
        self.assertEqual(job.status, "completed", job.error)
        return job.result

    def refusal(self, *arguments: str) -> str:
        self.assertEqual(self.launch(*arguments).wait(WAIT_TIMEOUT), 2, self.output())
        return self.output()


class LoadingTest(CommandTest):
    def test_the_handlers_of_a_flat_layout_share_their_modules(self) -> None:
        self.write(
            {
                "jobq.toml": BOTH_EXTERNAL,
                "shop.py": "calls = []",
                "jobs/_money.py": "CURRENCY = 'EUR'",
                "jobs/work.py": """
                    import shop
                    from ._money import CURRENCY

                    def handle(payload):
                        shop.calls.append("work")
                        return [__name__, CURRENCY]
                """,
                "jobs/other.py": """
                    import shop
                    from . import work

                    shop.calls.append("import")

                    async def handle(payload, ctx):
                        return [shop.calls, ctx.enqueue(work)]
                """,
            }
        )
        self.launch()
        self.assertEqual(self.result("work"), ["jobs.work", "EUR"])
        calls, follow_up = self.result("other")
        self.assertEqual((calls, self.result_of(follow_up)), (["import", "work"], ["jobs.work", "EUR"]))

    def test_a_handler_that_another_one_imports_is_loaded_once(self) -> None:
        self.write(
            {
                "jobq.toml": BOTH_EXTERNAL,
                "jobs/work.py": f"from jobs import other\n{ECHO}",
                "jobs/other.py": f"print('loading other', flush=True)\n{ECHO}",
            }
        )
        self.launch()
        self.assertEqual((self.result("other", 7), self.output().count("loading other")), (7, 1))

    def test_handlers_beside_src_import_its_packages(self) -> None:
        self.write(
            {
                "jobq.toml": SETTINGS,
                "pyproject.toml": "",
                "src/shop/__init__.py": "NAME = 'shop'",
                "jobs/work.py": "import shop\ndef handle(payload): return [__name__, shop.NAME]",
            }
        )
        self.launch()
        self.assertEqual(self.result(), ["jobs.work", "shop"])

    def test_handlers_inside_src_belong_to_their_package(self) -> None:
        self.write(
            {
                "jobq.toml": SETTINGS,
                "pyproject.toml": "",
                "src/shop/__init__.py": "",
                "src/shop/models.py": "class Order: pass",
                "src/shop/jobs/__init__.py": "",
                "src/shop/jobs/work.py": """
                    import shop.models
                    from ..models import Order

                    def handle(payload):
                        return [__name__, Order is shop.models.Order]
                """,
            }
        )
        self.launch("--dir", "src/shop/jobs")
        self.assertEqual(self.result(), ["shop.jobs.work", True])

    def test_the_application_need_not_be_the_working_directory(self) -> None:
        self.write(
            {
                "app/settings.toml": SETTINGS,
                "app/shop.py": "NAME = 'shop'",
                "app/jobs/work.py": "import shop\ndef handle(payload): return shop.NAME",
            }
        )
        self.launch("--dir", "app/jobs", JOBQ_CONFIG="app/settings.toml")
        self.assertEqual(self.result(), "shop")

    def test_a_handler_that_is_not_external_is_never_imported(self) -> None:
        trap = f"open('imported', 'w').close()\n{ECHO}"
        self.write(
            {
                "jobq.toml": BOTH_EXTERNAL + '[jobs.plugin]\nhandler = "plugin"\n[jobs.default]\ntimeout = "1s"\n',
                "jobs/work.py": ECHO,
                "jobs/plugin.py": trap,
                "jobs/default.py": trap,
                "jobs/undeclared.py": trap,
            }
        )
        self.launch()
        self.assertEqual(self.result("work", 7), 7)
        self.assertFalse((self.root / "imported").exists())
        # Another worker runs `other`, which has no file here.
        self.assertIn("works on work\n", self.output())

    def test_named_types_need_no_settings(self) -> None:
        self.write({"jobs/work.py": ECHO, "jobs/other.py": "raise SystemExit('imported')"})
        self.launch("work")
        self.assertEqual(self.result("work", 7), 7)

    def test_a_handler_can_spawn_processes(self) -> None:
        source = """
            import multiprocessing
            from concurrent.futures import ProcessPoolExecutor

            def square(number):
                return number * number

            def handle(numbers):
                with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
                    return list(pool.map(square, numbers))
        """
        self.write({"app/jobs/work.py": source})
        self.launch("work", "--dir", "app/jobs")
        self.assertEqual(self.result("work", [2, 3]), [4, 9])
        self.assertEqual(self.output().count("works on"), 1)


class VariablesTest(CommandTest):
    def test_a_handler_gets_the_variables_of_its_type_and_of_the_env_file(self) -> None:
        settings = """
            [grants.shared]
            env = { REGION = "${REGION:-eu}" }
            [jobs.work]
            handler = "external"
            grants = ["shared"]
            env = { API = "https://${HOST}" }
            secrets = { KEY = { env = "LOCAL_KEY" }, TOKEN = { file = "token" } }
            dirs = [{ host = "/tmp", guest = "/tmp" }]
            [jobs.sandboxed]
            env = { UNUSED = "${UNSET}" }
        """
        handler = """
            import os

            VALUES = [os.environ[name] for name in ["API", "KEY", "TOKEN", "REGION", "HOST"]]

            # A result with a secret would be withheld.
            def handle(payload): return [value.upper() for value in VALUES]
        """
        self.write({"jobq.toml": settings, "jobs/work.py": handler, "token": "from a file\n"})
        self.write({".env": "HOST=localhost\nLOCAL_KEY=development\nREGION=local"})
        self.write({"production.env": "HOST=example.com\nLOCAL_KEY=production"})
        local = self.launch()
        self.assertEqual(self.result(), ["HTTPS://LOCALHOST", "DEVELOPMENT", "FROM A FILE", "LOCAL", "LOCALHOST"])
        local.terminate()
        local.wait(WAIT_TIMEOUT)

        self.launch("--env-file", "production.env", "work")
        self.assertEqual(self.result(), ["HTTPS://EXAMPLE.COM", "PRODUCTION", "FROM A FILE", "EU", "EXAMPLE.COM"])

    def test_a_handler_never_runs_with_other_variables_or_paths_than_in_the_sandbox(self) -> None:
        self.write({"jobs/work.py": ECHO, "jobs/other.py": ECHO})
        refusals = {
            'env = { A = "${UNSET}" }': "the variable UNSET is not set",
            'secrets = { KEY = { env = "UNSET" } }': "the secret `KEY` of `work` is not set",
            'dirs = [{ host = "data", guest = "/data" }]': "at /data, but a worker can't map paths",
            'env.A = "1"\n[jobs.other]\nhandler = "external"\nenv.A = "2"': "give A different values",
        }
        for keys, message in refusals.items():
            self.write({"jobq.toml": SETTINGS + keys})
            self.assertIn(message, self.refusal())

    def test_a_variable_is_not_silently_ignored(self) -> None:
        self.write({"jobq.toml": SETTINGS, "jobs/work.py": ECHO, "other.env": "JOBQ_URL=http://127.0.0.1:1"})
        self.assertIn("JOBQ_URL has one value in the environment", self.refusal("--env-file", "other.env"))
        self.write({".env": "JOBQ_JOBS__WORK__ENV__A=1"})
        self.assertIn("a worker doesn't apply JOBQ_JOBS__WORK__ENV__A", self.refusal())


class RefusalTest(CommandTest):
    def test_a_broken_handler_is_named_with_its_problem(self) -> None:
        for source, pattern in [
            ("def handle(:", r"jobs/work.py cannot be loaded\n(?s:.*)SyntaxError"),
            ("import missing", r"jobs/work.py cannot be loaded\n(?s:.*)line 1(?s:.*)No module named 'missing'"),
            ("import sys; sys.exit()", r"jobs/work.py cannot be loaded\n(?s:.*)SystemExit"),
            ("def run(payload): pass", r"jobs/work.py defines no function `handle\(payload, ctx\)`\n$"),
            ("def handle(): pass", "the handler of `work` is invalid: `handle` must take one or two arguments.*\n$"),
            ("def handle(payload: bytes): pass", "the handler of `work` is invalid: .* type bytes\n$"),
            ("def handle(payload: 'Order'): pass", "the handler of `work` is invalid: name 'Order' is not defined\n$"),
            ("import os\ndef handle(payload: 'os.Order'): pass", "the handler of `work` is invalid: .*'Order'\n$"),
        ]:
            with self.subTest(source):
                self.write({"jobq.toml": SETTINGS, "jobs/work.py": source})
                self.assertRegex(self.refusal(), f"^error: {pattern}")

    def test_the_settings_must_be_readable(self) -> None:
        self.write({"jobs/work.py": ECHO})
        self.assertRegex(self.refusal(), "^error: cannot read jobq.toml: .*no such file.*`--config`.*\n$")
        self.write({"broken.toml": "[jobs"})
        self.assertRegex(self.refusal("--config", "broken.toml"), "^error: cannot read broken.toml: .*\n$")

    def test_there_must_be_an_external_handler(self) -> None:
        self.write({"jobq.toml": '[jobs.other]\nhandler = "external"\n', "jobs/work.py": ECHO})
        self.assertRegex(
            self.refusal(), '^error: no Python handler in jobs is external: add `handler = "external"`.*\n$'
        )

    def test_a_named_type_must_have_a_file(self) -> None:
        self.assertEqual(self.refusal("work"), "error: `work` has no handler: expected jobs/work.py\n")

    def test_the_options_must_be_valid(self) -> None:
        self.write({"jobs/work.py": ECHO})
        self.assertRegex(self.refusal("work", "--grace", "soon"), "^error: 'soon' is not a duration.*\n$")

    def test_the_daemon_must_accept_a_type(self) -> None:
        self.write({"jobs/unknown.py": ECHO})
        self.assertRegex(self.refusal("unknown"), "\nerror: .*unknown")


class RunningTest(CommandTest):
    FAILING = """
        import logging

        def handle(payload, ctx):
            logging.getLogger(__name__).error("about to fail")
            if payload == "step":
                ctx.step("parse", lambda: int("x"))
            if payload == "rule":
                ctx.step("parse", "not a function")
            int("x")
    """

    def begin_slow_job(self) -> str:
        self.write({"jobq.toml": SETTINGS, "jobs/work.py": SLOW})
        self.launch("--grace", "1d")
        id = self.client.enqueue("work", timeout=WAIT_TIMEOUT).id
        self.addCleanup(self.cancel_unless_ended, id)
        self.while_running("the job has begun", (self.root / "begun").exists)
        return id

    def test_a_failing_job_is_printed_once(self) -> None:
        self.write({"jobq.toml": SETTINGS, "jobs/work.py": self.FAILING})
        self.launch()
        job = self.run_job()
        self.assertEqual(self.logged(job.id), [("error", "about to fail")])
        self.assertEqual([self.output().count(text) for text in ("about to fail", "invalid literal")], [1, 1])

    def test_dev_prints_nothing_for_a_failing_job_and_stops_when_stdin_is_closed(self) -> None:
        self.write({"jobq.toml": SETTINGS, "jobs/work.py": self.FAILING})
        process = self.launch("--dev")
        for payload in ("handler", "step", "rule"):
            job = self.run_job("work", payload)
            self.assertEqual((job.status, self.logged(job.id)[0]), ("dead", ("error", "about to fail")))
        process.communicate(timeout=WAIT_TIMEOUT)
        self.assertEqual((process.returncode, self.output()), (0, ""))

    def test_dev_stops_if_stdin_is_closed_from_the_start(self) -> None:
        self.write({"jobq.toml": SETTINGS, "jobs/work.py": ECHO})
        process = self.launch("--dev")
        process.communicate(timeout=WAIT_TIMEOUT)
        self.assertEqual((process.returncode, self.output()), (0, ""))

    def test_dev_keeps_its_daemon_and_its_stdin_and_does_not_wait_for_threads(self) -> None:
        source = """
            import os, subprocess, threading

            os.environ["JOBQ_URL"] = "http://127.0.0.1:1"
            threading.Thread(target=threading.Event().wait).start()

            def handle(payload):
                return subprocess.check_output("cat", text=True) + "read"
        """
        self.write({"jobq.toml": SETTINGS, "jobs/work.py": source})
        process = self.launch("--dev")
        self.assertEqual(self.result(), "read")
        process.communicate(timeout=WAIT_TIMEOUT)
        self.assertEqual(process.returncode, 0)

    def test_dev_also_stops_cleanly_at_sigterm(self) -> None:
        self.write({"jobq.toml": SETTINGS, "jobs/work.py": ECHO})
        process = self.launch("--dev")
        self.result()
        process.terminate()
        self.assertEqual((process.wait(WAIT_TIMEOUT), self.output()), (0, ""))

    def test_without_dev_stdin_does_not_matter(self) -> None:
        self.write({"jobq.toml": SETTINGS, "jobs/work.py": ECHO})
        process = self.launch()
        assert process.stdin
        process.stdin.close()
        self.assertEqual([self.result("work", number) for number in (1, 2)], [1, 2])

    def test_sigterm_lets_a_running_job_finish(self) -> None:
        id = self.begin_slow_job()
        self.process.terminate()
        self.while_running("the worker is stopping", lambda: "is stopping" in self.output())
        (self.root / "finish").touch()
        self.assertEqual(self.process.wait(WAIT_TIMEOUT), 0)
        self.assertEqual(self.client.get(id).result, "finished")


class FirstRequestTest(CommandTest):
    """A process's first request starts the clients' thread, which inherits the handler's context and has timers."""

    SOURCE = """
        import asyncio
        import functools

        from jobq import Client

        client = Client()

        async def workflow(payload, ctx):
            if payload == "ctx.http":
                ctx.http.get(client.url)
            else:
                client.get(ctx.job_id)
            ctx.step("blocking", int)
            await ctx.step("async", functools.partial(asyncio.sleep, 0))
            await ctx.sleep("nap", 0)
            return "done"

        def workflow_on_own_loop(payload, ctx):
            return asyncio.run(workflow(payload, ctx))
    """

    def test_its_timers_are_not_the_handlers(self) -> None:
        for handler, sender in product(("workflow", "workflow_on_own_loop"), ("ctx.http", "client")):
            with self.subTest(handler=handler, sender=sender):
                self.write({"jobs/work.py": f"{textwrap.dedent(self.SOURCE)}\nhandle = {handler}"})
                process = self.launch("work")
                try:
                    self.assertEqual(self.result("work", sender), "done")
                finally:
                    process.terminate()
                    process.wait(WAIT_TIMEOUT)
