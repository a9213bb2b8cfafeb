"""pgmq is a message queue without a worker, so a loop reads, handles and archives batches."""

import asyncio

import asyncpg
import psycopg
from common.driver import drive, handle, settings
from pgmq import AsyncPGMQueue
from pgmq.install import get_embedded_sql_version, install_pgmq_from_sql


async def consume(queue: AsyncPGMQueue, batch_size: int) -> None:
    while True:
        if messages := await queue.read_batch("bench", batch_size=batch_size):
            for message in messages:
                handle(message.message)
            await queue.archive_batch("bench", [message.msg_id for message in messages])
        else:
            await asyncio.sleep(0.005)


async def main() -> None:
    pool = await asyncpg.create_pool(min_size=1, max_size=settings.connections)
    queue = AsyncPGMQueue(pool=pool, init_extension=False)
    await queue.init()
    if settings.role == "worker":
        with psycopg.connect("") as connection:
            install_pgmq_from_sql(conn=connection)
        await queue.create_queue("bench")
    await drive(
        versions=[f"pgmq {get_embedded_sql_version()}"],
        enqueue=lambda payload: queue.send("bench", payload),
        enqueue_many=lambda batch: queue.send_batch("bench", batch),
        start_worker=lambda batch_size: asyncio.create_task(consume(queue, batch_size)),
        unfinished=lambda: pool.fetchval("SELECT EXISTS (SELECT FROM pgmq.q_bench)"),
    )


asyncio.run(main())
