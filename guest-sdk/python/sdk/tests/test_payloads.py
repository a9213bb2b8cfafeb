import asyncio
import enum
import unittest
from dataclasses import dataclass
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from typing import Any, TypedDict
from uuid import UUID

import pydantic

from jobq import AsyncClient, Context, EncodingError, JobType, Worker
from jobq.values.encoding import encode

from .daemon import WAIT_TIMEOUT, DaemonTest
from .typing.jobs import invoice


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
            (EXAMPLE.customer, '{"eMail":"ana@example.com","since":"2030-01-02T13:00:00+01:00"}'),
            (datetime(2030, 1, 2), '"2030-01-02T00:00:00"'),
            ({1}, "[1]"),
            ("\ud800", '"\\ud800"'),
        ]:
            with self.subTest(text):
                self.assertEqual(encode(value, "payload").decode(), text)

    def test_an_error_names_the_path_and_the_problem(self) -> None:
        for value, problem in [
            (float("nan"), "nan"),
            (Decimal("Infinity"), "Infinity"),
            (b"x", "Base64"),
            (print, "builtin_function"),
            (Invoice, "type"),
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
            JobType("a", Price).decode('{"amount": 562949953421312.2}')
        self.assertEqual(JobType("a", Price).decode(f'{{"amount": 2.5, "other": {long}}}').amount, Decimal("2.5"))
        self.assertEqual(JobType("a", Price).decode(f'{{"amount": "{long}"}}').amount, Decimal(long))
        self.assertEqual(JobType("a", Price).decode('{"amount": 19.99}').amount, Decimal("19.99"))
        self.assertEqual(JobType("a", Decimal).decode(long), Decimal(long))
        self.assertEqual(JobType("a", pydantic.RootModel[float]).decode(long).root, float(long))


class TypedPayloadTest(DaemonTest):
    def test_a_payload_arrives_as_its_type(self) -> None:
        worker = Worker(self.client)

        @worker.job(INVOICE.name)
        def invoice(payload: Invoice) -> bool:
            return payload == EXAMPLE

        @worker.job("other")
        async def remind(payload: "Reminder", ctx: Context) -> int:
            return payload["due"].year

        self.run_worker(worker)
        self.assertIs(self.ended(self.client.enqueue(INVOICE, EXAMPLE).id).result, True)
        self.assertEqual(self.ended(self.client.enqueue("other", Reminder(due=NOON.date())).id).result, 2030)

    def test_a_lone_surrogate_survives_as_a_payload_a_step_value_and_a_result(self) -> None:
        self.start(lambda payload, ctx: ctx.step("name", lambda: payload))
        self.assertEqual(self.result_of(self.client.enqueue("work", "file\udc80").id), "file\udc80")

    def test_the_module_of_a_handler_stands_for_its_type(self) -> None:
        def spawn(payload: Any, ctx: Context) -> str:
            return ctx.enqueue(invoice, invoice.Order(8))

        self.daemon.declare("invoice")
        worker = Worker(self.client)
        worker.job("work")(spawn)
        worker.job("invoice")(invoice.handle)
        self.run_worker(worker)
        added = self.client.enqueue(invoice, invoice.Order(7)).id
        self.assertEqual(self.client.result(invoice, added), invoice.Receipt(7, Decimal("12.50")))
        follow_up = self.result_of(self.client.enqueue("work").id)
        client = AsyncClient(self.daemon.url, timeout=WAIT_TIMEOUT)
        self.assertEqual(asyncio.run(client.result(invoice, follow_up)), invoice.Receipt(8, Decimal("12.50")))
        wrong: Any = {"number": "7"}
        with self.assertRaisesRegex(EncodingError, "bad payload for `invoice` at number: expected int"):
            self.client.enqueue(invoice, wrong)

    def test_an_invalid_payload_is_dead_at_once(self) -> None:
        worker = Worker(self.client)

        @worker.job("work")
        def invoice(payload: Invoice) -> None: ...

        @worker.job("other")
        def welcome(payload: Customer) -> None: ...

        self.run_worker(worker)
        for type, payload, problem in [("work", {"number": "1"}, "at number"), ("other", {"eMail": "a"}, "eMail")]:
            job = self.ended(self.client.enqueue(type, payload).id)
            self.assertEqual((job.status, job.attempts), ("dead", 1))
            self.assertIn(problem, job.error or "")
        with self.assertRaisesRegex(EncodingError, "at number: expected int, but it is missing"):
            self.client.enqueue(INVOICE)
