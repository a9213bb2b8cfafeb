import asyncio
import unittest
from decimal import Decimal

from jobq import BadRequest, ConflictingSignal, EncodingError, JobKey, JobqError, KeyConflict, NewJob
from jobq.testing import AsyncRecordingClient, RecordedSignal, RecordingClient

from .test_payloads import EXAMPLE, INVOICE


class RecordingClientTest(unittest.TestCase):
    def test_jobs_are_recorded_as_a_handler_would_get_them(self) -> None:
        client = RecordingClient()
        client.enqueue(INVOICE, EXAMPLE, connection=object())
        first, _ = client.enqueue_many([NewJob("a", [Decimal("1.10")], ref="a"), NewJob("b", after=["a"], in_="1s")])
        self.assertEqual((client.payloads(INVOICE), client.payloads("a")), ([EXAMPLE], [["1.10"]]))
        self.assertEqual(client.jobs[2].options, {"after": [first.id], "in_": 1000})
        client.clear()
        self.assertEqual(client.jobs, [])

    def test_keys_are_respected(self) -> None:
        client = AsyncRecordingClient()
        first = asyncio.run(client.enqueue("a", 1, key="k", idempotency_key="once"))
        self.assertEqual(asyncio.run(client.enqueue("a", 1, key="k", idempotency_key="once")), first)
        self.assertFalse(asyncio.run(client.enqueue("a", 2, key="k")).added)
        self.assertTrue(asyncio.run(client.enqueue("a", 3, key="k", replace=True)).replaced)
        self.assertEqual([(job.id, job.payload) for job in client.jobs], [(first.id, 3)])
        with self.assertRaises(KeyConflict):
            asyncio.run(client.enqueue("b", idempotency_key="once"))

    def test_signals_are_recorded_once_per_job_and_name(self) -> None:
        client = RecordingClient()
        id = client.enqueue(INVOICE, EXAMPLE, key="k").id
        self.assertEqual(client.send_signal(JobKey(INVOICE, "k"), "paid", Decimal("1.10"), connection=object()).id, id)
        self.assertTrue(client.send_signal(id, "paid", Decimal("1.10")).duplicate)
        self.assertRaises(ConflictingSignal, client.send_signal, id, "paid")
        self.assertRaises(BadRequest, client.send_signal, id, "")
        self.assertEqual(client.signals, [RecordedSignal(JobKey(INVOICE.name, "k"), "paid", "1.10")])
        client.clear()
        self.assertFalse(client.send_signal(id, "paid").duplicate)
        self.assertEqual(asyncio.run(AsyncRecordingClient().send_signal(JobKey("a", "k"), "paid")).id, "a:k")

    def test_invalid_calls_record_nothing(self) -> None:
        client = RecordingClient()
        with self.assertRaises(EncodingError):
            client.enqueue("a", b"binary")
        with self.assertRaisesRegex(BadRequest, "job 1: `max_attempts` is 0"):
            client.enqueue_many([NewJob("a"), NewJob("a", max_attempts=0)])
        with self.assertRaisesRegex(JobqError, "can only enqueue"):
            client.get("1")
        self.assertEqual(client.jobs, [])
