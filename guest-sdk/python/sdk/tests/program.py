"""A worker whose handlers behave as the payload says. The arguments are `concurrency`, `grace` and `cancel_grace`."""

import asyncio
import logging
import re
import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

from jobq import Client, Context, Worker

logging.basicConfig(stream=sys.stdout, level=logging.INFO)
worker = Worker(Client(), concurrency=int(sys.argv[1]), grace=sys.argv[2], cancel_grace=sys.argv[3])
never = threading.Event()


@worker.job("work")
def work(payload: Any, ctx: Context) -> str:
    print(f"begun {ctx.job_id}", flush=True)
    if payload == "wait in a pool":
        ThreadPoolExecutor().submit(never.wait).result()
    if payload == "hold the GIL":
        re.fullmatch("(a+)+b", "a" * 100)
    if payload == "signal this thread":
        signal.pthread_kill(threading.get_ident(), signal.SIGTERM)
    sys.stdin.readline()
    return "finished"


@worker.job("other")
async def other(payload: Any) -> None:
    if payload == "block the loop":
        never.wait()
    if payload == "wait in a thread":
        await asyncio.to_thread(never.wait)
    while True:
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()


worker.run()
