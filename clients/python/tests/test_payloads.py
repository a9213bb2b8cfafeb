import enum
import unittest
from dataclasses import dataclass
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from typing import Any, TypedDict
from uuid import UUID

import pydantic

from jobq_client import AsyncRunningJob, Client, EncodingError, JobType, NewJob, RunningJob, Worker
from jobq_client.encoding import encode

from .daemon import DaemonTest


class Currency(enum.Enum):
    EUR = "eur"


class Customer(pydantic.BaseModel):
    email: str = pydantic.Field(min_length=3, alias="eMail")
    since: datetime


@dataclass
class Invoice:
    number: int
    total: Decimal
    currency: Currency
    customer: Customer


class Price(pydantic.BaseModel):
    amount: Decimal | None


class Reminder(TypedDict):
    due: date


INVOICE = JobType("work", Invoice)
NOON = datetime(2030, 1, 2, 13, tzinfo=timezone(timedelta(hours=1)))
EXAMPLE = Invoice(2**70, Decimal("1.10"), Currency.EUR, Customer(eMail="ana@example.com", since=NOON))


class EncodingTest(unittest.TestCase):
    def test_values_have_the_documented_encoding(self) -> None:
        for value, text in [
            ({"ü": ("😀", None, True, 1.5)}, '{"ü":["😀",null,true,1.5]}'),
            (NOON, '"2030-01-02T12:00:00.000Z"'),
            (NOON.replace(microsecond=1), '"2030-01-02T12:00:00.000001Z"'),
            (NOON.date(), '"2030-01-02"'),
            ([Decimal("1.10"), Decimal("1e-8")], '["1.10","0.00000001"]'),
            (UUID(int=10), '"00000000-0000-0000-0000-00000000000a"'),
            ({1: 2**70, None: Currency.EUR}, '{"1":1180591620717411303424,"null":"eur"}'),
            (EXAMPLE.customer, '{"eMail":"ana@example.com","since":"2030-01-02T12:00:00.000Z"}'),
        ]:
            with self.subTest(text):
                self.assertEqual(encode(value, "payload").decode(), text)

    def test_an_error_names_the_path_and_the_problem(self) -> None:
        for value, problem in [
            (float("nan"), "nan"),
            (Decimal("Infinity"), "Infinity"),
            (datetime(2030, 1, 2), "time zone"),
            ({1}, "sorted"),
            (b"x", "Base64"),
            (print, "builtin_function"),
            (Invoice, "type"),
            ("\ud800", "surrogate"),
            ({1: 0, "1": 0}, "two of its keys"),
            ({(1, 2): 0}, "the key"),
        ]:
            with self.subTest(problem), self.assertRaisesRegex(EncodingError, rf"payload\.items\[1\] .*{problem}"):
                encode({"items": [0, value]}, "payload")
        cycle: list[Any] = []
        cycle.append(cycle)
        with self.assertRaisesRegex(EncodingError, "contains itself"):
            encode(cycle, "payload")


class DecodingTest(unittest.TestCase):
    def test_a_number_is_never_rounded_on_its_way_to_a_decimal(self) -> None:
        long = "1.123456789012345678"
        with self.assertRaisesRegex(EncodingError, f"would round the number {long}; send it as a string"):
            JobType("a", Price).decode(f'{{"amount": {long}}}')
        with self.assertRaisesRegex(EncodingError, "would round"):
            JobType("a", list[Price]).decode(f'[{{"amount": {long}}}]')
        with self.assertRaisesRegex(EncodingError, "would round"):
            JobType("a", Price).decode(b'{"amount": 562949953421312.2}')
        self.assertEqual(JobType("a", Price).decode(f'{{"amount": 2.5, "other": {long}}}').amount, Decimal("2.5"))
        self.assertEqual(JobType("a", Price).decode(f'{{"amount": "{long}"}}').amount, Decimal(long))
        self.assertEqual(JobType("a", Price).decode('{"amount": 19.99}').amount, Decimal("19.99"))
        self.assertEqual(JobType("a", Decimal).decode(long), Decimal(long))
        self.assertEqual(JobType("a", pydantic.RootModel[float]).decode(long).root, float(long))


class TypedPayloadTest(DaemonTest):
    def test_a_payload_arrives_as_its_type(self) -> None:
        worker = Worker(self.client)

        @worker.job(INVOICE)
        def invoice(job: RunningJob[Invoice]) -> bool:
            return job.payload == EXAMPLE

        @worker.job("other")
        async def remind(job: "AsyncRunningJob[Reminder]") -> int:
            return job.payload["due"].year

        self.run_worker(worker)
        self.assertIs(self.ended(self.client.enqueue(INVOICE, EXAMPLE).id).result, True)
        self.assertEqual(self.ended(self.client.enqueue("other", Reminder(due=NOON.date())).id).result, 2030)

    def test_an_invalid_payload_is_dead_at_once(self) -> None:
        worker = Worker(self.client)
        worker.job(INVOICE)(lambda job: None)
        worker.job(JobType("other", Customer))(lambda job: None)
        self.run_worker(worker)
        for type, payload, problem in [("work", {"number": "1"}, "$.number"), ("other", {"eMail": "a"}, "eMail")]:
            job = self.ended(self.client.enqueue(type, payload).id)
            self.assertEqual((job.status, job.attempts), ("dead", 1))
            self.assertIn(problem, job.error or "")
        with self.assertRaisesRegex(EncodingError, "missing required field `number`"):
            self.client.enqueue(INVOICE)


def mypy_refuses_mismatches(client: Client, worker: Worker, job: RunningJob) -> None:
    """In strict mode, mypy fails if one of these comments has no error to ignore."""

    def blocking(job: RunningJob[Reminder]) -> None: ...

    async def asynchronous(job: AsyncRunningJob[Reminder]) -> None: ...

    client.enqueue(INVOICE, {"number": 1})  # type: ignore[misc]
    NewJob(INVOICE, "text")  # type: ignore[misc]
    job.enqueue(INVOICE, 1)  # type: ignore[misc]
    worker.job(INVOICE)(blocking)  # type: ignore[arg-type]
    worker.job(INVOICE)(asynchronous)  # type: ignore[arg-type]
