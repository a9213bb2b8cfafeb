"""Requests to a daemon."""

from __future__ import annotations

import json
import os
import time
import uuid
from collections.abc import Iterable, Mapping
from http.client import HTTPException
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, urlencode

from .backoff import pauses
from .connection import Connection, Pool
from .duration import Duration, seconds
from .errors import ConnectionFailed, JobFailed, Unavailable, WaitTimeout, api_error
from .job import Enqueued, Job
from .new_job import JobOptions, NewJob

if TYPE_CHECKING:
    from typing_extensions import Unpack

# A request that waits for something returns at the latest after this many seconds.
MAX_WAIT = 30.0


class Client:
    """Talks to the daemon at `url`, else at `JOBQ_URL`, else at http://127.0.0.1:7440. Any number of threads can use it.

    If the daemon can't be reached, for example because it restarts, a request is repeated until `timeout` is over. Jobs
    are never enqueued twice by that. `token` defaults to `JOBQ_TOKEN`.
    """

    def __init__(self, url: str | None = None, *, token: str | None = None, timeout: Duration = 10) -> None:
        self.url = url or os.environ.get("JOBQ_URL") or "http://127.0.0.1:7440"
        self.timeout = seconds(timeout)
        token = token or os.environ.get("JOBQ_TOKEN")
        self._headers = {"Authorization": f"Bearer {token}"} if token else {}
        self._pool = Pool(self.url)

    def enqueue(
        self,
        type: str,
        payload: Any = None,
        *,
        idempotency_key: str | None = None,
        force: bool = False,
        **options: Unpack[JobOptions],
    ) -> Enqueued:
        """Adds a job. Without a payload, that is `{}`. `JobOptions` lists the options.

        Pass an `idempotency_key` if your program may repeat the call, even after a crash: the second one adds nothing.
        `force` adds a job whose type nothing serves yet.
        """
        return Enqueued.from_json(
            self._add("/v1/jobs", NewJob(type, payload, **options).fields, idempotency_key, force)
        )

    def enqueue_many(
        self, jobs: Iterable[NewJob], *, idempotency_key: str | None = None, force: bool = False
    ) -> list[Enqueued]:
        """Adds all jobs in one transaction, or none if one of them is wrong."""
        response = self._add("/v1/jobs/bulk", [job.fields for job in jobs], idempotency_key, force)
        return [Enqueued.from_json(job) for job in response["jobs"]]

    def _add(self, path: str, body: Any, key: str | None, force: bool) -> Any:
        path = f"{path}?force=true" if force else path
        return self.request("POST", path, body, headers={"Idempotency-Key": key or str(uuid.uuid4())})

    def get(self, id: str) -> Job:
        """The state of a job. Raises `NotFound` if there is none."""
        return Job.from_json(self.request("GET", f"/v1/jobs/{quote(id, safe='')}"))

    def wait(self, id: str, timeout: Duration | None = None) -> Job:
        """Waits until a job has completed, and returns it with its `result`.

        Raises `JobFailed` if it is dead or cancelled, and `WaitTimeout` if it hasn't ended after `timeout`.
        """
        give_up = None if timeout is None else time.monotonic() + seconds(timeout)
        while True:
            left = MAX_WAIT if give_up is None else max(0.0, min(MAX_WAIT, give_up - time.monotonic()))
            path = f"/v1/jobs/{quote(id, safe='')}?wait={round(left * 1000)}ms"
            job = Job.from_json(self.request("GET", path, timeout=left + self.timeout))
            if job.status == "completed":
                return job
            if job.has_ended:
                raise JobFailed(job)
            if give_up is not None and time.monotonic() >= give_up:
                raise WaitTimeout(f"job {id} is {job.status} after {timeout}")
            # A daemon that is stopping responds immediately.
            time.sleep(0.05)

    def cancel(self, id: str) -> None:
        """Cancels a job. If it runs, its handler is told to stop. Raises `WrongState` if it has ended."""
        self.request("POST", f"/v1/jobs/{quote(id, safe='')}/cancel", {}, repeat=False)

    def retry(self, id: str) -> None:
        """Runs a failed, dead or cancelled job again, now. Raises `WrongState` if it is in another state."""
        self.request("POST", f"/v1/jobs/{quote(id, safe='')}/retry", {}, repeat=False)

    def request(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        params: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
        timeout: float | None = None,
        repeat: bool = True,
    ) -> Any:
        """Any request of the HTTP API, such as `request("GET", "/v1/jobs", params={"status": "dead"})`.

        With `repeat`, it may be sent more than once if the response doesn't arrive.
        """
        target = f"{path}?{urlencode(params, doseq=True)}" if params else path
        timeout = self.timeout if timeout is None else timeout
        give_up = time.monotonic() + timeout
        for pause in pauses(max_delay=1):
            left = max(0.1, give_up - time.monotonic())
            try:
                return self.send(self._pool, method, target, body, headers, left)
            except (ConnectionFailed, Unavailable) as error:
                pause = max(pause, getattr(error, "retry_after", None) or 0)
                if not repeat or time.monotonic() + pause > give_up:
                    raise
            time.sleep(pause)

    def send(
        self,
        connection: Connection | Pool,
        method: str,
        target: str,
        body: Any,
        headers: Mapping[str, str] | None,
        timeout: float,
    ) -> Any:
        """Sends a request once."""
        content = None if body is None else json.dumps(body).encode()
        kind = {} if content is None else {"Content-Type": "application/json"}
        try:
            response = connection.send(method, target, content, {**self._headers, **kind, **(headers or {})}, timeout)
        except (OSError, HTTPException) as error:
            reason = str(error) or type(error).__name__
            raise ConnectionFailed(f"no response from {self.url}: {reason}. Is the daemon running?") from error
        if response.status >= 400:
            raise api_error(response.status, response.body, response.retry_after)
        try:
            return json.loads(response.body) if response.body else None
        except ValueError as error:
            raise ConnectionFailed(f"{self.url} responds, but is not a jobq daemon") from error

    def close(self) -> None:
        """Closes idle connections. The client can still be used."""
        self._pool.close()
