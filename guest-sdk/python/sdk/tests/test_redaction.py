"""A worker sends and prints no secret."""

import json
import logging
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import patch

from jobq import Context, Fatal, Refused
from jobq.worker.secrets import Secrets

from .recording_daemon import requests_of
from .test_command import CommandTest

# The sandbox and the Node worker pass these too.
CASES = Path(__file__).parents[4] / "tests/support/redaction.json"

KEY = "Sk-live-12345678"
SECRETS = {"KEY": KEY, "URL": "postgres://app:s3cret@db/shop"}


class SpellingsTest(unittest.TestCase):
    def test_the_shared_cases(self) -> None:
        for case in json.loads(CASES.read_text()):
            with self.subTest(case["name"]):
                secrets = Secrets(case["secrets"])
                self.assertEqual(secrets.redact(case["text"]), case["redacted"])
                self.assertEqual(secrets.whole_in(case["text"]), case["withheld"])

    def test_a_short_secret_is_redacted_from_four_bytes_and_withholds_nothing(self) -> None:
        secrets = Secrets({"PIN": "4711", "TINY": "abc", "EMPTY": ""})
        self.assertEqual((secrets.redact("4711 abc"), secrets.found_in("4711 abc")), ("[secret PIN] abc", None))


class ReportsTest(unittest.TestCase):
    def run_handler(self, handler: Callable[..., object]) -> dict[str, Any]:
        """Returns the last request of each kind, after checking that no request or log record has a secret's start."""
        self.enterContext(patch.object(logging.getLogger(), "handlers", [logging.NullHandler()]))
        with self.assertLogs("jobq", logging.INFO) as self.printed:
            requests = requests_of(handler, SECRETS)
        self.assertNotRegex(json.dumps([requests, self.printed.output]), "Sk-l|s3cret")
        return dict(requests)

    def test_logs_progress_and_errors_are_redacted(self) -> None:
        def handler(payload: Any, ctx: Context) -> None:
            logging.getLogger(__name__).warning("using %s", KEY)
            ctx.progress(50, f"at {KEY}")
            raise RuntimeError(f"bad key {KEY}") from ValueError(SECRETS["URL"].replace("@db", "@replica"))

        requests = self.run_handler(handler)
        self.assertEqual(requests["log"]["lines"], [{"level": "warn", "message": "using [secret KEY]"}])
        self.assertEqual(requests["progress"]["message"], "at [secret KEY]")
        self.assertRegex(requests["fail"]["error"], r"(?s)bad key \[secret KEY\].*app:\[secret URL\]@replica")
        self.assertRegex("".join(self.printed.output), r"(?s)Traceback.*bad key \[secret KEY\]")

    def test_a_failed_step_is_redacted(self) -> None:
        def handler(payload: Any, ctx: Context) -> None:
            def fail() -> None:
                raise type(KEY, (Fatal,), {"code": KEY})(f"bad key {KEY}")

            ctx.step("call", fail)

        failure = {"name": "[secret KEY]", "message": "bad key [secret KEY]", "code": None, "status": None}
        self.assertEqual(self.run_handler(handler)["step/fail"]["failure"], failure)

    def test_a_secret_that_a_limit_cuts_is_dropped(self) -> None:
        def log_line(payload: Any) -> None:
            logging.getLogger(__name__).warning("x" * 49_990 + KEY)

        def error(payload: Any) -> None:
            raise Fatal("x" * 3990 + KEY)

        def error_with_a_cause(payload: Any) -> None:
            raise OSError("x" * 1981 + KEY) from OSError("y" * 1981 + KEY + "y" * 100)

        def step(payload: Any, ctx: Context) -> None:
            def fail() -> None:
                raise Fatal("x" * 1014 + KEY)

            ctx.step("call", fail)

        for handler in (log_line, error, error_with_a_cause, step):
            with self.subTest(handler.__name__):
                self.run_handler(handler)

    def test_a_result_with_a_secret_is_withheld_and_its_follow_ups_stay(self) -> None:
        def handler(payload: Any, ctx: Context) -> object:
            ctx.enqueue("other")
            return {"key": KEY}

        withheld = {"lease": "lease", "withheld": "it contains the secret KEY"}
        self.assertEqual(self.run_handler(lambda _: [KEY])["complete"], withheld)
        self.assertEqual(set(self.run_handler(handler)["complete"]), {"lease", "withheld", "enqueue"})

    def test_another_result_is_never_rewritten(self) -> None:
        result = [KEY.lower(), "s3cret"]
        self.assertEqual(requests_of(lambda _: result, SECRETS), [("complete", {"lease": "lease", "result": result})])

    def test_a_secret_in_a_step_makes_the_job_dead(self) -> None:
        handlers: list[Callable[[Any, Context], object]] = [
            lambda _, ctx: ctx.step("read", lambda: KEY),
            lambda _, ctx: ctx.step("read", KEY.lower),
            lambda _, ctx: ctx.step(KEY, lambda: 1),
            lambda _, ctx: ctx.sleep(KEY, 1),
            lambda _, ctx: ctx.wait_for_signal(KEY),
            lambda _, ctx: ctx.patched(KEY),
        ]
        for handler in handlers:
            self.assertIn("contains the secret KEY", self.run_handler(handler)["step/abort"]["error"])

    def test_a_follow_up_with_a_secret_is_refused(self) -> None:
        def handler(payload: Any, ctx: Context) -> None:
            with self.assertRaisesRegex(Refused, "contain the secret KEY.*grant the secret to `other`"):
                ctx.enqueue("other", {"key": KEY})

        self.assertEqual(self.run_handler(handler)["complete"], {"lease": "lease", "result": None})


class WithDaemonTest(CommandTest):
    def setUp(self) -> None:
        super().setUp()
        handler = """
            import logging, os

            def handle(payload):
                logging.warning(os.environ["KEY"])
                if payload == "fail":
                    raise RuntimeError(os.environ["KEY"])
                return os.environ["KEY"]
        """
        settings = '[jobs.work]\nhandler = "external"\nsecrets = { KEY = { file = "key" } }'
        self.write({"jobq.toml": settings, "key": KEY, "jobs/work.py": handler})
        self.launch()

    def test_the_command_redacts_the_secrets_of_its_types(self) -> None:
        self.assertRegex(self.run_job(payload="fail").error or "", r"^RuntimeError: \[secret KEY\]")
        self.assertNotIn(KEY, self.output())

    def test_a_job_completes_without_its_withheld_result(self) -> None:
        job = self.run_job()
        self.assertEqual(job.status, "completed", job.error)
        self.assertNotIn(KEY, json.dumps(job.raw))
        self.assertIn("KEY", json.dumps(job.raw))
