import asyncio
import hashlib
import sqlite3
import unittest
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from datetime import datetime, time, timedelta, timezone
from traceback import TracebackException
from typing import Any

from jobq import (
    AsyncClient,
    BadRequest,
    Client,
    ConnectionFailed,
    EncodingError,
    InvalidCode,
    JobType,
    NotFound,
    OverCeiling,
    PreconditionFailed,
    UnexpectedResponse,
    Usage,
)

from .daemon import WAIT_TIMEOUT, Daemon
from .proxy import proxy
from .support.ports import reserve_port

TOKEN = "the-token-of-acme"
SECRET = "hunter2-hunter2"

# An empty command: `(module (func (export "_start")) (memory (export "memory") 1))`.
WASM = b"\0asm\1\0\0\0\1\4\1\x60\0\0\3\2\1\0\5\3\1\0\1\7\x13\2\6_start\0\0\6memory\2\0\x0a\4\1\2\0\x0b"


def script(result: int) -> str:
    return f"export function handle() {{ return {result} }} // ä"


@dataclass
class Report:
    days: int


class DeploymentTest(unittest.TestCase):
    daemon: Daemon
    client: Client

    @classmethod
    def setUpClass(cls) -> None:
        cls.daemon = Daemon(token=TOKEN)
        cls.addClassCleanup(cls.daemon.close)
        cls.client = cls.daemon.client

    @contextmanager
    def losing_a_response(self) -> Iterator[Client]:
        """Yields a client whose first request reaches the daemon, but gets no response."""
        methods = []

        def lose_the_first(method: str, request: bytes, response: bytes) -> bytes | None:
            methods.append(method)
            return None if len(methods) == 1 else response

        with proxy(self.daemon, lose_the_first) as url:
            yield Client(url, token=TOKEN, timeout=WAIT_TIMEOUT)

    def test_a_script_is_deployed_run_restored_and_deleted(self) -> None:
        first = self.client.deploy("acme.life", script(1), language="js", settings={"timeout": "5m"})
        self.assertEqual((first.version, first.changes), (1, ["code", "settings.timeout"]))
        self.assertEqual(self.client.wait(self.client.enqueue("acme.life").id, WAIT_TIMEOUT).result, 1)

        second = self.client.deploy("acme.life", script(2), language="ts")
        self.assertIn(("acme.life", second.digest), [(it.type, it.digest) for it in self.client.list_deployments()])
        versions = self.client.list_versions("acme.life")
        self.assertEqual([(it.version, it.language) for it in versions], [(2, "ts"), (1, "js")])
        self.assertEqual(versions[1].deployed_at, first.deployed_at)

        self.assertEqual(self.client.restore_deployment("acme.life", 1).version, 3)
        restored = self.client.get_deployment("acme.life")
        self.assertEqual((restored.source, restored.settings), (script(1), {"timeout": "5m"}))

        self.client.delete_deployment("acme.life")
        with self.assertRaises(NotFound):
            self.client.get_deployment("acme.life")

    def test_code_can_be_binary(self) -> None:
        deployed = self.client.deploy("acme.binary", WASM, language="wasm")
        self.assertEqual(deployed.code_sha256, hashlib.sha256(WASM).hexdigest())
        self.assertIsNone(self.client.get_deployment("acme.binary").source)

    def test_secrets_are_set_kept_and_removed(self) -> None:
        def deploy(secrets: Any) -> tuple[list[str], list[str]]:
            deployed = self.client.deploy("acme.secrets", WASM, language="wasm", secrets=secrets)
            return deployed.secrets, deployed.changes

        self.assertEqual(deploy({"A": SECRET, "B": SECRET}), (["A", "B"], ["code", "secrets.A", "secrets.B"]))
        self.assertEqual(deploy(None), (["A", "B"], []))
        self.assertEqual(deploy({"A": True}), (["A"], ["secrets.B"]))
        self.assertEqual(deploy({}), ([], ["secrets.A"]))

    def test_a_dry_run_stores_nothing(self) -> None:
        self.assertEqual(self.client.deploy("acme.dry", WASM, language="wasm", dry_run=True).changes, ["code"])
        with self.assertRaises(NotFound):
            self.client.get_deployment("acme.dry")

    def test_a_change_can_require_a_digest(self) -> None:
        old = self.client.deploy("acme.match", script(1), language="js").digest
        new = self.client.deploy("acme.match", script(2), language="js", if_match=old).digest
        for stale in (old, ""):
            with self.assertRaises(PreconditionFailed):
                self.client.deploy("acme.match", script(3), language="js", if_match=stale)
        with self.assertRaises(PreconditionFailed):
            self.client.restore_deployment("acme.match", 1, if_match=old)
        with self.assertRaises(PreconditionFailed):
            self.client.delete_deployment("acme.match", if_match=old)
        self.client.delete_deployment("acme.match", if_match=new)

    def test_refusals_have_types(self) -> None:
        with self.assertRaises(InvalidCode):
            self.client.deploy("acme.refused", "export function {", language="js")
        with self.assertRaisesRegex(OverCeiling, "timeout"):
            self.client.deploy("acme.refused", WASM, language="wasm", settings={"timeout": "1h"})

    def test_no_error_shows_a_secret(self) -> None:
        def check(url: str, secrets: Any, kind: type[Exception]) -> None:
            try:
                Client(url, token=TOKEN).deploy("acme.leak", WASM, language="wasm", secrets=secrets)
            except kind as error:
                report = TracebackException.from_exception(error, capture_locals=True)
            else:
                self.fail(f"expected {kind.__name__}")
            # The argument itself is a variable of the functions that it is passed to.
            self.assertNotIn(SECRET, "".join(report.format()).replace(repr(secrets), ""))

        check(self.daemon.url, [("KEY", SECRET)], TypeError)
        check(self.daemon.url, {"KEY": SECRET.encode()}, TypeError)
        check(self.daemon.url, {"KEY": SECRET, ("not", "a name"): SECRET}, EncodingError)
        check(self.daemon.url, {"KEY": SECRET + "\ud800"}, BadRequest)
        check(self.daemon.url, {"KEY": SECRET + "\0"}, BadRequest)
        with reserve_port() as closed:
            check(f"http://127.0.0.1:{closed.getsockname()[1]}", {"KEY": SECRET}, ConnectionFailed)

    def test_a_response_that_echoes_a_deployment_is_not_quoted(self) -> None:
        with proxy(self.daemon, lambda method, request, response: request[-40:]) as url:
            with self.assertRaises(UnexpectedResponse) as raised:
                Client(url, token=TOKEN).deploy("acme.echo", WASM, language="wasm", secrets={"KEY": SECRET})
        self.assertNotIn(SECRET, str(raised.exception))

    def test_a_deployment_or_a_restore_whose_response_is_lost_is_repeated_and_reports_its_own_change(self) -> None:
        digest = self.client.deploy("acme.cut", script(1), language="js").digest
        with self.losing_a_response() as client:
            deployed = client.deploy("acme.cut", script(2), language="js", if_match=digest)
        self.assertEqual((deployed.version, deployed.changes), (2, ["code"]))
        with self.losing_a_response() as client:
            restored = client.restore_deployment("acme.cut", 1)
        self.assertEqual((restored.version, restored.changes), (3, ["code"]))

    def test_a_deployment_is_not_repeated_if_the_daemon_is_gone(self) -> None:
        with proxy(self.daemon, lambda method, request, response: None) as url:
            with self.assertRaises(ConnectionFailed) as raised:
                Client(url, token=TOKEN).deploy("acme.gone", WASM, language="wasm")
        self.assertTrue(raised.exception.outcome_unknown)

    def test_a_deletion_is_not_repeated_if_its_response_is_lost(self) -> None:
        self.client.deploy("acme.lost", script(1), language="js")
        self.client.set_schedule("acme.lost", "acme.lost", cron="0 0 1 1 *")
        changes: dict[str, Callable[[Client], object]] = {
            "delete": lambda client: client.delete_deployment("acme.lost"),
            "unschedule": lambda client: client.delete_schedule("acme.lost"),
        }
        for name, change in changes.items():
            with self.subTest(name), self.losing_a_response() as client:
                with self.assertRaises(ConnectionFailed) as raised:
                    change(client)
                self.assertTrue(raised.exception.outcome_unknown)

    def test_a_change_that_was_never_sent_has_a_known_outcome(self) -> None:
        with reserve_port() as closed, self.assertRaises(ConnectionFailed) as raised:
            Client(f"http://127.0.0.1:{closed.getsockname()[1]}").deploy("acme.unsent", WASM, language="wasm")
        self.assertFalse(raised.exception.outcome_unknown)

    def test_setting_a_schedule_is_repeated_if_its_response_is_lost(self) -> None:
        self.client.deploy("acme.again", WASM, language="wasm")
        with self.losing_a_response() as client:
            self.assertEqual(client.set_schedule("acme.again", "acme.again", cron="0 0 1 1 *").name, "acme.again")

    def test_loading_code_outlasts_the_clients_timeout(self) -> None:
        def outlast_a_timeout(method: str, request: bytes, response: bytes) -> bytes:
            with reserve_port() as silent, suppress(ConnectionFailed):
                silent.listen()
                Client(f"http://127.0.0.1:{silent.getsockname()[1]}", timeout=0).list_deployments()
            return response

        with proxy(self.daemon, outlast_a_timeout) as url:
            client = Client(url, token=TOKEN, timeout=0)
            self.assertEqual(client.deploy("acme.slow", WASM, language="wasm").version, 1)
            self.assertEqual(client.restore_deployment("acme.slow", 1).changes, [])

    def test_a_schedule_is_set_replaced_and_deleted(self) -> None:
        report = JobType("acme.report", Report)
        self.client.deploy(report, WASM, language="wasm")
        yearly = self.client.set_schedule("acme.yearly", report, Report(7), cron="0 3 1 1 *", zone="Asia/Tokyo")
        self.assertEqual((yearly.name, yearly.type, yearly.payload), ("acme.yearly", "acme.report", {"days": 7}))
        self.assertEqual(yearly.upcoming[0].timetz(), time(18, tzinfo=timezone.utc))

        replaced = self.client.set_schedule(
            "acme.yearly", "acme.report", every=timedelta(days=365), jitter=1.5, missed="skip", overlap="skip"
        )
        options = [replaced.raw[key] for key in ("cron", "every_ms", "jitter_ms", "missed", "overlap")]
        self.assertEqual((replaced.payload, options), ({}, [None, 365 * 86_400_000, 1500, "skip", "skip"]))

        with self.assertRaisesRegex(TypeError, "no option timezone"):
            self.client.set_schedule("acme.yearly", "acme.report", timezone="UTC")  # type: ignore[call-arg]
        self.client.delete_schedule("acme.yearly")
        with self.assertRaises(NotFound):
            self.client.delete_schedule("acme.yearly")

    def test_usage_has_every_page(self) -> None:
        days = [datetime.now(timezone.utc).date() - timedelta(days=ago) for ago in (9, 8, 7, 6)]
        # The daemon ends a page with the day that takes it to 10,000 entries.
        types = [f"acme.used.{number:05}" for number in range(10_000)]
        rows = [(days[1], type) for type in types] + [(day, "acme.used.last") for day in days] + [(days[2], "acme.x")]
        with closing(sqlite3.connect(self.daemon.directory / "jobq.db", timeout=WAIT_TIMEOUT)) as db, db:
            insert = "INSERT INTO jobs__usage VALUES (strftime('%s', ?) * 1000, ?, 2, 1500, 7)"
            db.executemany(insert, [(str(day), type) for day, type in rows])

        usage = self.client.usage(since=days[1], until=str(days[2]), type="acme.used.*")
        self.assertEqual(len(usage), 10_002)
        self.assertEqual(usage[-1], Usage(days[2], "acme.used.last", attempts=2, run_ms=1.5, fuel=7))

    def test_the_async_client_has_the_same_calls(self) -> None:
        async def main() -> None:
            client = AsyncClient(self.daemon.url, token=TOKEN, timeout=WAIT_TIMEOUT)
            first = await client.deploy("acme.async", script(1), language="js", secrets={"KEY": SECRET})
            second = await client.deploy("acme.async", script(2), language="js", if_match=first.digest)
            await client.restore_deployment("acme.async", 1, if_match=second.digest)
            self.assertEqual((await client.get_deployment("acme.async")).source, script(1))
            self.assertEqual([it.secrets for it in await client.list_versions("acme.async")], [["KEY"]] * 3)
            self.assertEqual(await client.list_deployments(), self.client.list_deployments())
            self.assertEqual(await client.usage(type="acme.async"), [])

            schedule = await client.set_schedule("acme.async", "acme.async", [1], cron="0 0 1 1 *")
            self.assertEqual(schedule.payload, [1])
            await client.delete_schedule("acme.async")
            await client.delete_deployment("acme.async")
            with self.assertRaises(NotFound):
                await client.list_versions("acme.async")

        asyncio.run(main())
