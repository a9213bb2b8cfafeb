"""Enqueues jobs over HTTP as jobq's clients do."""

import http.client
import json
import time
import uuid
from collections.abc import Iterator
from contextlib import closing

from harness.processes import Failure
from harness.services.daemon import Daemon


def enqueue_each(server: Daemon, jobs: int) -> Iterator[None]:
    """Enqueues jobs one after the other on one connection, and yields after each."""
    body = json.dumps({"type": "bench", "payload": {"n": 21}}).encode()
    with closing(http.client.HTTPConnection(server.url.removeprefix("http://"))) as connection:
        for _ in range(jobs):
            key = f"jobq-auto:{time.time_ns() // 1_000_000}:30:{uuid.uuid4()}"
            connection.request("POST", "/v1/jobs", body, {"Content-Type": "application/json", "Idempotency-Key": key})
            response = connection.getresponse()
            answer = response.read()
            if response.status != 201:
                raise Failure(f"the daemon responded with {response.status}: {answer}")
            yield
