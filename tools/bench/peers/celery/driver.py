"""Celery has no bulk enqueue: a `group` sends each task separately."""

import asyncio
import os
import threading

from celery import Celery
from common.driver import drive, handle, version
from redis import Redis

socket = os.environ["REDIS_SOCKET"]
redis = Redis(unix_socket_path=socket)
app = Celery("bench", broker=f"redis+socket://{socket}")
# By default, a task is acknowledged before it runs, so a crash loses it.
app.conf.update(task_acks_late=True, task_ignore_result=True, worker_prefetch_multiplier=0)
task = app.task(name="bench")(handle)


def start_worker(threads: int) -> None:
    pool = "solo" if threads == 1 else "threads"
    worker = app.WorkController(pool_cls=pool, concurrency=threads, without_gossip=True, without_mingle=True)
    threading.Thread(target=worker.start, daemon=True).start()


def unfinished() -> int:
    return redis.llen("celery") + redis.hlen("unacked")


asyncio.run(drive(versions=[version("celery")], enqueue=task.delay, start_worker=start_worker, unfinished=unfinished))
