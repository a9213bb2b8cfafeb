"""The producer and the worker of every Python driver. ../README.md describes the protocol."""

import asyncio
import functools
import http.client
import importlib.metadata
import inspect
import itertools
import json
import os
import platform
import runpy
import sys
import threading
from types import SimpleNamespace
from urllib.parse import urlsplit

settings = SimpleNamespace(**json.loads(sys.argv[1]))

_handled: list[int] = []
_thread = threading.local()
_job = runpy.run_path(settings.job) if settings.job and settings.role == "worker" else None


def handle(payload: dict) -> None:
    """The handler for workers with threads."""
    if _job:
        _job["handle"](payload, None)
    if url := payload.get("notify"):
        if not hasattr(_thread, "connection"):
            _thread.connection = http.client.HTTPConnection(urlsplit(url).netloc)
        _thread.connection.request("POST", "/", json.dumps({"n": payload["n"]}).encode())
        _thread.connection.getresponse().read()
    _handled.append(payload["n"])


async def handle_async(payload: dict) -> None:
    """The handler for workers with asyncio."""
    if url := payload.get("notify"):
        async with _session().post(url, json={"n": payload["n"]}) as response:
            await response.read()
    _handled.append(payload["n"])


def version(package: str) -> str:
    return f"{package} {importlib.metadata.version(package)}"


async def drive(*, enqueue, start_worker, unfinished, enqueue_many=None, versions=()) -> None:
    """Runs this process in its role, until standard input is closed. The callbacks may be blocking or async."""
    if settings.role == "producer":
        _reply([*versions, f"Python {platform.python_version()}"])
        await _produce(enqueue, enqueue_many)
    else:
        await _work(start_worker, unfinished)
    os._exit(0)


async def _produce(enqueue, enqueue_many) -> None:
    async def caller(payloads):
        while batch := list(itertools.islice(payloads, settings.batch)):
            await _result(enqueue(batch[0]) if settings.batch == 1 else enqueue_many(batch))

    enqueued = 0
    async for total in _commands():
        payloads = (settings.payload | {settings.number_field: n} for n in range(enqueued, total))
        await asyncio.gather(*(caller(payloads) for _ in range(settings.callers)))
        enqueued = total
        _reply(True)


async def _work(start_worker, unfinished) -> None:
    # asyncio keeps only weak references to tasks.
    _worker = start_worker(settings.concurrency)
    _reply(True)
    async for total in _commands():
        while len(_handled) < total or await _result(unfinished()):
            await asyncio.sleep(0.005)
        _reply(True)
    _reply(sorted(_handled) == list(range(len(_handled))))


async def _commands():
    while line := await asyncio.to_thread(sys.stdin.readline):
        yield int(line)


def _reply(value) -> None:
    print(json.dumps(value), flush=True)


async def _result(value):
    return await value if inspect.isawaitable(value) else value


@functools.cache
def _session():
    import aiohttp  # Only drivers that use `handle_async` install it.

    return aiohttp.ClientSession()
