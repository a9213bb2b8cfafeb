import asyncio

from common.driver import drive, handle_async, settings, version
from procrastinate import App, PsycopgConnector

app = App(connector=PsycopgConnector(max_size=settings.connections))
task = app.task(name="bench")(handle_async)


def start_worker(concurrency: int) -> asyncio.Task:
    return asyncio.create_task(app.run_worker_async(concurrency=concurrency, install_signal_handlers=False))


async def unfinished() -> bool:
    query = "SELECT EXISTS (SELECT FROM procrastinate_jobs WHERE status <> 'succeeded')"
    return (await app.connector.execute_query_one_async(query))["exists"]


async def main() -> None:
    async with app.open_async():
        if settings.role == "worker":
            await app.schema_manager.apply_schema_async()
        await drive(
            versions=[version("procrastinate")],
            enqueue=lambda payload: task.defer_async(payload=payload),
            enqueue_many=lambda batch: task.batch_defer_async(*({"payload": payload} for payload in batch)),
            start_worker=start_worker,
            unfinished=unfinished,
        )


asyncio.run(main())
