"""jobq's client for Python: a producer process and a worker process, as for huey, and the daemon beside them."""

import asyncio
import multiprocessing
import os
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "common"))
sys.path.insert(0, os.path.join(os.environ["JOBQ_CLIENTS"], "python"))
from driver import Deliveries, jobs, outstanding, payload, python, report, variant, version
from jobq_client import AsyncClient, Client, Worker

PRODUCER_THREADS = 64
CONCURRENCY = 64

setting, _, is_async = variant.partition(", ")
deliveries = Deliveries()
room = multiprocessing.Semaphore(outstanding)


def produce_in_threads() -> None:
    def produce(first: int) -> None:
        for number in range(first, jobs, PRODUCER_THREADS):
            room.acquire()
            client.enqueue("noop", payload(number))

    client = Client()
    threads = [threading.Thread(target=produce, args=[first]) for first in range(PRODUCER_THREADS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


async def produce_in_tasks() -> None:
    async def produce(first: int) -> None:
        for number in range(first, jobs, outstanding):
            await client.enqueue("noop", payload(number))

    client = AsyncClient()
    await asyncio.gather(*map(produce, range(outstanding)))


def noop(job) -> None:
    deliveries.record(job.payload)
    room.release()


async def noop_async(job) -> None:
    deliveries.record(job.payload)


def main() -> None:
    produce = (lambda: asyncio.run(produce_in_tasks())) if is_async else produce_in_threads
    producer = multiprocessing.get_context("fork").Process(target=produce)
    client = Client()
    worker = Worker(client, concurrency=CONCURRENCY)
    worker.job("noop")(noop_async if is_async else noop)
    started = time.perf_counter()
    producer.start()
    threading.Thread(target=worker.run, daemon=True).start()
    while not (deliveries.all and client.request("GET", "/v1/status")["completed"] == jobs):
        time.sleep(0.002)
    seconds = time.perf_counter() - started
    producer.join()
    report(
        peer="jobq-python",
        versions=[python(), version("aiohttp")],
        durability=f"WAL, synchronous={setting.upper()}",
        seconds=seconds,
        deliveries=deliveries,
        notes=(
            f"a producer process with {outstanding} enqueues at once, and a worker process with {CONCURRENCY} tasks"
            if is_async
            else f"a producer process with {PRODUCER_THREADS} threads and a worker process with {CONCURRENCY}, "
            f"{outstanding} unfinished jobs at most"
        )
        + "; the client batches concurrent calls",
    )


main()
