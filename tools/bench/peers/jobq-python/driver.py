"""Enqueues over HTTP, with asyncio if there are several callers, or through the application's SQLite connection."""

import asyncio
import functools
import sqlite3
import threading

from common.driver import drive, handle, settings
from jobq import AsyncClient, Client, Worker


def start_worker(concurrency: int) -> None:
    worker = Worker(Client(), concurrency=concurrency)
    worker.job("bench")(handle)
    threading.Thread(target=worker.run, daemon=True).start()


client = AsyncClient() if settings.callers > 1 else Client()
enqueue = functools.partial(client.enqueue, "bench")
if settings.direct:
    connection = sqlite3.connect("jobq.db", timeout=60, isolation_level=None)
    connection.executescript("PRAGMA synchronous = FULL; PRAGMA wal_autocheckpoint = 0")
    enqueue = functools.partial(enqueue, connection=connection)

# The harness reads the queue's table itself to find unfinished jobs.
asyncio.run(drive(enqueue=enqueue, start_worker=start_worker, unfinished=lambda: 0))
