import json
from decimal import Decimal
from typing import Any, assert_type

from jobq import AsyncClient, Client, Context, JobType, NewJob, Worker
from jobq.testing import RecordingClient

from .jobs import invoice, notify, resize
from .jobs.invoice import Order, Receipt
from .jobs.notify import Message

INVOICE = JobType("invoice", Order)
NOTIFY = JobType("notify", Message)


def right_payloads(client: Client, ctx: Context) -> None:
    client.enqueue(invoice, Order(1), in_="1h")
    client.enqueue(notify, {"to": "Ana"})
    client.enqueue(notify, Message(to="Ana"))
    client.enqueue(resize, 64)
    client.enqueue(INVOICE, Order(1))
    client.enqueue(NOTIFY, {"to": "Ana"})
    client.enqueue("anything", {"any": ["payload"]})
    client.enqueue("anything")
    client.enqueue_many([NewJob(invoice, Order(1)), NewJob(INVOICE, Order(2)), NewJob("anything", 3)])
    client.set_schedule("nightly", invoice, Order(1), cron="0 3 * * *")
    ctx.enqueue(invoice, Order(1))
    ctx.enqueue(notify, {"to": "Ana"})
    ctx.enqueue(resize, 64)
    ctx.enqueue(INVOICE, Order(1))
    ctx.enqueue("anything", 3)


def wrong_payloads(client: Client, ctx: Context) -> None:
    client.enqueue(invoice, {"number": 1})  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    client.enqueue(invoice, Receipt(1, Decimal(1)))  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    client.enqueue(notify, {"to": 7})  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    client.enqueue(notify, {"from": "Ana"})  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    client.enqueue(resize, "wide")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    client.enqueue(INVOICE, {"number": 1})  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    client.enqueue(NOTIFY, {"to": 7})  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    client.set_schedule("nightly", invoice, 1)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    NewJob(invoice, "text")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    NewJob(INVOICE, "text")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    ctx.enqueue(invoice, 1)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    ctx.enqueue(notify, Order(1))  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    ctx.enqueue(resize, "wide")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    ctx.enqueue(INVOICE, 1)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]


def wrong_types(client: Client, worker: Worker) -> None:
    client.enqueue(json, 1)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    client.enqueue(invoice.handle, Order(1))  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    JobType("invoice", Order(1))  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    worker.job(INVOICE)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]


def results(client: Client, id: str) -> None:
    assert_type(client.result(invoice, id), Receipt)
    assert_type(client.result(notify, id), list[str])
    assert_type(client.result(resize, id, timeout="1m"), str)
    client.result(invoice, id).customer  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue]
    client.result(notify, id).append(1)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    client.result("invoice", id)  # type: ignore[call-overload]  # pyright: ignore[reportCallIssue, reportArgumentType]
    client.result(INVOICE, id)  # type: ignore[call-overload]  # pyright: ignore[reportCallIssue, reportArgumentType]


async def with_asyncio(client: AsyncClient, id: str) -> None:
    await client.enqueue(notify, {"to": "Ana"})
    await client.enqueue(invoice, Order(1))
    await client.enqueue(invoice, 1)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    assert_type(await client.result(invoice, id), Receipt)
    assert_type(await client.result(notify, id), list[str])
    assert_type(await client.result(resize, id), str)


def recorded(client: RecordingClient) -> None:
    assert_type(client.payloads(invoice), list[Order])
    assert_type(client.payloads(resize), list[int])
    assert_type(client.payloads(INVOICE), list[Order])
    client.payloads("anything")[0]["member"]


async def steps(ctx: Context) -> None:
    async def work() -> int:
        return 1

    assert_type(ctx.step("blocking", lambda: 1), Any)
    assert_type(await ctx.step("async", work), Any)
    ctx.step("forgotten", work)  # type: ignore[unused-coroutine]  # pyright: ignore[reportUnusedCoroutine]
    await ctx.patched("v2")  # type: ignore[misc]  # pyright: ignore[reportGeneralTypeIssues]
