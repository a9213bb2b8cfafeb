"""The adapter for the Python SDK, as described in ../README.md. With the argument `asyncio`, it uses that API."""

import asyncio
import json
import logging
import os
import sqlite3
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import asdict
from datetime import date, datetime
from decimal import Decimal
from functools import partial
from typing import Any
from uuid import UUID

from jobq import AsyncClient, Client, Context, Enqueued, Fatal, JobKey, RetryAfter, StepFailed, Worker, waits

IS_ASYNC = sys.argv[1:] == ["asyncio"]

NATIVE: dict[str, Callable[[Any], object]] = {
    "$instant": datetime.fromisoformat,
    "$date": date.fromisoformat,
    "$decimal": Decimal,
    "$uuid": UUID,
    "$integer": int,
    "$float": float,
    "$text": lambda length: "x" * length,
}

gates: dict[str, Future[None]] = {}
output = threading.Lock()


class FalsyError(Exception):
    def __len__(self) -> int:
        return 0


class Declined(Exception):
    code = 51
    status = 402


def emit(**event: object) -> None:
    with output:
        print(json.dumps(event), flush=True)


def native(text: str) -> Any:
    def revive(members: dict[str, Any]) -> object:
        return next((NATIVE[key](value) for key, value in members.items() if key in NATIVE), members)

    return json.loads(text, object_hook=revive)


def described(value: object) -> str:
    """Returns JSON in which a value that is still native, such as a `Decimal`, is recognizable."""
    return json.dumps(value, default=repr)


def gate(name: str) -> Future[None]:
    opened: Future[None] = Future()
    # A running future can't be cancelled by one of its waiters.
    opened.set_running_or_notify_cancel()
    return gates.setdefault(name, opened)


def outcome(result: Enqueued | BaseException) -> dict[str, object]:
    if isinstance(result, Enqueued):
        return {"id": result.id}
    may_have_been_added = getattr(result, "may_have_been_added", None)
    return {"error": type(result).__name__, "message": str(result), "may_have_been_added": may_have_been_added}


def enqueue(url: str, timeout: str, calls: list[dict[str, Any]]) -> object:
    client = (AsyncClient if IS_ASYNC else Client)(url, timeout=timeout)
    sends: list[Callable[[], Any]] = [
        partial(client.enqueue, call["type"], native(call["payload"]), **call["options"]) for call in calls
    ]

    async def gather() -> list[Any]:
        tasks = [asyncio.create_task(send()) for send in sends]
        await asyncio.sleep(0)
        for call, task in zip(calls, tasks):
            if call["cancel_at"]:
                asyncio.wrap_future(gate(call["cancel_at"])).add_done_callback(task.cancel)
                task.add_done_callback(lambda _: emit(cancelled=True))
        emit(called=len(calls))
        return await asyncio.gather(*tasks, return_exceptions=True)

    if IS_ASYNC:
        return list(map(outcome, asyncio.run(gather())))
    with ThreadPoolExecutor(len(calls)) as threads:
        futures = [threads.submit(send) for send in sends]
        emit(called=len(calls))
    return [outcome(future.exception() or future.result()) for future in futures]


def transaction(url: str, timeout: str, database: str, payload: str, use_connection: bool, end: str) -> object:
    with closing(sqlite3.connect(database, timeout=600, isolation_level=None)) as db:
        db.execute("BEGIN IMMEDIATE")
        try:
            client = Client(url, timeout=timeout)
            return outcome(client.enqueue("work", native(payload), connection=db if use_connection else None))
        except Exception as error:
            return outcome(error)
        finally:
            db.execute(end)


def get(url: str, id: str) -> object:
    return described(Client(url, timeout=600).get(id).result)


def cancel(url: str, id: str) -> object:
    try:
        Client(url, timeout=600).cancel(id)
    except Exception as error:
        return outcome(error)
    return {"id": id}


def signal(url: str, timeout: str, job: str | dict[str, str], name: str, value: str) -> object:
    arguments = job if isinstance(job, str) else JobKey(**job), name, native(value)
    try:
        if IS_ASYNC:
            return asdict(asyncio.run(AsyncClient(url, timeout=timeout).send_signal(*arguments)))
        return asdict(Client(url, timeout=timeout).send_signal(*arguments))
    except Exception as error:
        return outcome(error)


def work(url: str, types: list[str], concurrency: int, cancel_grace: str) -> None:
    worker = Worker(Client(url, timeout=600), concurrency=concurrency, grace=0, cancel_grace=cancel_grace)
    for type in types:
        worker.job(type)(handle_async if IS_ASYNC else handle)
    gate("stop").add_done_callback(lambda _: worker.stop())
    worker.run()


def handle(payload: dict[str, Any], ctx: Context) -> object:
    return run(ctx, payload["script"], payload.get("value"))


async def handle_async(payload: dict[str, Any], ctx: Context) -> object:
    return await run_async(ctx, payload["script"], payload.get("value"))


def run(ctx: Context, script: list[Any], value: Any = None) -> object:
    for action in script:
        match action:
            case ["step", name, inner, *tries]:
                value = ctx.step(name, partial(run, ctx, inner), tries=tries[0] if tries else None)
            case ["sleep", name, duration]:
                ctx.sleep(name, duration)
            case ["signal", name, timeout]:
                value = ctx.wait_for_signal(name, timeout=timeout)
            case ["join", name]:
                value = list(map(asdict, ctx.wait_for_jobs(name, value)))
            case ["together", own, *others]:
                with ThreadPoolExecutor() as threads:
                    futures = [threads.submit(run, ctx, inner) for inner in others]
                    value = [run(ctx, own), *(future.result() for future in futures)]
            case ["catch" | "catch_all" as kind, inner]:
                with suppress(Exception if kind == "catch" else BaseException):
                    value = run(ctx, inner)
            case ["try", inner, recovery]:
                try:
                    run(ctx, inner)
                except StepFailed as error:
                    run(ctx, recovery)
                    value = [error.step, error.name, error.message, error.code, error.status]
            case ["on_error", inner, cleanup]:
                try:
                    run(ctx, inner)
                except Exception:
                    run(ctx, cleanup)
                    raise
            case ["wrap", inner]:
                try:
                    run(ctx, inner)
                except StepFailed as error:
                    raise RuntimeError("wrapped") from error
            case ["until", name, inner]:
                if not gate(name).done():
                    run(ctx, inner)
            case ["if_open", name, then, otherwise]:
                run(ctx, then if gate(name).done() else otherwise)
            case ["patched", id, then, otherwise]:
                run(ctx, then if ctx.patched(id) else otherwise)
            case ["first_try", inner]:
                if ctx.interrupted == 0:
                    run(ctx, inner)
            case ["race", *candidates]:
                value = ctx.wait_for_first(
                    *(
                        waits.sleep(name, limit) if kind == "sleep" else waits.signal(name, timeout=limit)
                        for kind, name, limit in candidates
                    )
                ).name
            case ["first_attempt", inner]:
                value = run(ctx, inner) if ctx.attempt == 1 else value
            case ["wait", name]:
                gate(name).result()
            case ["wait_for_cancellation"]:
                while not ctx.is_cancelled():
                    time.sleep(0.01)
            case ["hang", "waiting"]:
                gate("never").result()
            case _:
                value = act(ctx, action, value)
    return value


async def run_async(ctx: Context, script: list[Any], value: Any = None) -> object:
    for action in script:
        match action:
            case ["step", name, inner, *tries]:
                value = await ctx.step(name, partial(run_async, ctx, inner), tries=tries[0] if tries else None)
            case ["limited", count, *scripts]:
                slots = asyncio.Semaphore(count)
                await asyncio.gather(*(run_limited(ctx, inner, slots) for inner in scripts))
            case ["query"]:
                await query()
            case ["sleep", name, duration]:
                await ctx.sleep(name, duration)
            case ["signal", name, timeout]:
                value = await ctx.wait_for_signal(name, timeout=timeout)
            case ["join", name]:
                value = list(map(asdict, await ctx.wait_for_jobs(name, value)))
            case ["together", *scripts]:
                value = await asyncio.gather(*(run_async(ctx, inner) for inner in scripts))
            case ["catch" | "catch_all" as kind, inner]:
                with suppress(Exception if kind == "catch" else BaseException):
                    value = await run_async(ctx, inner)
            case ["try", inner, recovery]:
                try:
                    await run_async(ctx, inner)
                except StepFailed as error:
                    await run_async(ctx, recovery)
                    value = [error.step, error.name, error.message, error.code, error.status]
            case ["on_error", inner, cleanup]:
                try:
                    await run_async(ctx, inner)
                except Exception:
                    await run_async(ctx, cleanup)
                    raise
            case ["wrap", inner]:
                try:
                    await run_async(ctx, inner)
                except StepFailed as error:
                    raise RuntimeError("wrapped") from error
            case ["until", name, inner]:
                if not gate(name).done():
                    await run_async(ctx, inner)
            case ["if_open", name, then, otherwise]:
                await run_async(ctx, then if gate(name).done() else otherwise)
            case ["patched", id, then, otherwise]:
                await run_async(ctx, then if ctx.patched(id) else otherwise)
            case ["first_try", inner]:
                if ctx.interrupted == 0:
                    await run_async(ctx, inner)
            case ["race", *candidates]:
                tasks = [asyncio.create_task(run_async(ctx, [each]), name=each[1]) for each in candidates]
                [first], _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
                value = first.get_name()
            case ["first_attempt", inner]:
                value = await run_async(ctx, inner) if ctx.attempt == 1 else value
            case ["wait", name]:
                await asyncio.wrap_future(gate(name))
            case ["wait_for_cancellation"]:
                with suppress(asyncio.CancelledError):
                    await asyncio.Event().wait()
            case ["hang", "waiting"]:
                while True:
                    await run_async(ctx, [["wait_for_cancellation"]])
            case _:
                value = act(ctx, action, value)
    return value


async def run_limited(ctx: Context, script: list[Any], slots: asyncio.Semaphore) -> None:
    async with slots:
        await run_async(ctx, script)


async def query() -> None:
    """Behaves like a query through a module-level pool, which closes an idle connection after a while."""
    await asyncio.to_thread(os.stat, ".")
    asyncio.get_running_loop().call_later(86_400, lambda: None)


def act(ctx: Context, action: list[Any], value: object) -> object:
    """Performs an action that is the same in both kinds of handler."""
    match action:
        case ["value", text]:
            return native(text)
        case ["note", name]:
            emit(note=name, job=ctx.job_id, value=described(value), interrupted=ctx.interrupted)
        case ["log", line]:
            logging.info(line)
        case ["enqueue", type]:
            ctx.enqueue(type, {"parent": ctx.job_id})
        case ["spawn", *scripts]:
            return [ctx.enqueue("work", {"script": script}) for script in scripts]
        case ["throw", "falsy"]:
            raise FalsyError
        case ["throw", "retry", seconds]:
            raise RetryAfter("later", seconds=seconds)
        case ["throw", kind, message]:
            raise {"error": RuntimeError, "fatal": Fatal, "declined": Declined}[kind](message)
        case ["hang", "blocking"]:
            gate("never").result()
        case ["hang", "spinning"]:
            while True:
                pass
        case _:
            sys.exit(f"unknown action: {action}")
    return value


def execute(command: str, ticket: int, arguments: dict[str, Any]) -> None:
    commands: dict[str, Callable[..., object]] = {
        function.__name__: function for function in (enqueue, transaction, get, cancel, signal, work)
    }
    commands["open"] = lambda name: gate(name).set_result(None)
    try:
        emit(ticket=ticket, reply=commands[command](**arguments))
    except Exception as error:
        emit(ticket=ticket, crash=repr(error))


logging.basicConfig(level=logging.INFO)
for line in sys.stdin:
    threading.Thread(target=execute, kwargs=json.loads(line), daemon=True).start()
