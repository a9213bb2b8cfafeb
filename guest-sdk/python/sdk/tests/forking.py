"""Enqueues 8 jobs: before forks, in the children and the parent, and after the main thread has ended."""

import os
import sys
import threading

from jobq import Client

client = Client(sys.argv[1], timeout=600)


def enqueue() -> None:
    client.enqueue("work", in_="1h", tags={"test": "fork"})


enqueue()
for _ in range(3):
    if (child := os.fork()) == 0:
        enqueue()
        sys.exit()
    assert os.waitpid(child, 0)[1] == 0
    enqueue()


def enqueue_late() -> None:
    threading.main_thread().join()
    enqueue()


threading.Thread(target=enqueue_late).start()
