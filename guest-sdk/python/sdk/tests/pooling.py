"""A worker in a process that forks a pool once its stdin is closed. The argument is the daemon's URL."""

import multiprocessing
import os
import sys
import threading
from concurrent.futures import ProcessPoolExecutor

from jobq import Client, Worker

worker = Worker(Client(sys.argv[1], timeout=600))
worker.job("work")(lambda _: None)
thread = threading.Thread(target=worker.run)
thread.start()

sys.stdin.read()
pool = ProcessPoolExecutor(1, multiprocessing.get_context("fork"))
pool.submit(os.getpid).result()
print("forked", flush=True)
thread.join()
