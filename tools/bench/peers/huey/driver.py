"""huey has no bulk enqueue: `map` commits each job separately."""

import asyncio

from common.driver import drive, handle, version
from huey import SqliteHuey

huey = SqliteHuey("bench", filename="huey.db", fsync=True, timeout=60, results=False)


def start_worker(threads: int) -> None:
    # By default, an idle thread sleeps for 0.1 to 10 s, which would dominate a short run.
    polling = {"initial_delay": 0.001, "max_delay": 0.0025 * threads}
    huey.create_consumer(workers=threads, worker_type="thread", periodic=False, **polling).start()


enqueue = huey.task()(handle)
asyncio.run(
    drive(versions=[version("huey")], enqueue=enqueue, start_worker=start_worker, unfinished=huey.pending_count)
)
