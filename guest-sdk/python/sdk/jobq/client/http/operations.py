"""The requests behind the methods of both clients, other than enqueueing."""

import asyncio
import json
import time
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal
from urllib.parse import quote, urlencode

from ...errors import JobFailed, WaitTimeout
from ...values.duration import Duration, seconds
from ..job import Job
from ..new_signal import NewSignal, SentSignal
from .transport import MAX_WAIT, Transport, json_as


@dataclass
class _Changed:
    id: str
    status: str


def _job_path(id: str) -> str:
    if not isinstance(id, str):
        raise TypeError(f"the job id has the type {type(id).__name__}: expected a string, such as `job.id`")
    return f"/v1/jobs/{quote(id, safe='')}"


def _parse_job(body: bytes | None) -> Job:
    return Job.from_json(json.loads(body or b""))


async def get(transport: Transport, id: str) -> Job:
    return await transport.send_with_retries("GET", _job_path(id), None, _parse_job)


async def wait(transport: Transport, id: str, timeout: Duration | None) -> Job:
    limit = float("inf") if timeout is None else seconds(timeout)
    deadline = time.monotonic() + limit
    while True:
        left = max(0.0, min(MAX_WAIT, deadline - time.monotonic()))
        path = f"{_job_path(id)}?wait={round(left * 1000)}ms"
        job = await transport.send_with_retries(
            "GET", path, None, _parse_job, timeout=left + transport.endpoint.timeout
        )
        if job.status == "completed":
            return job
        if job.has_ended:
            raise JobFailed(job)
        if time.monotonic() >= deadline:
            raise WaitTimeout(f"job {id} is {job.status} after {limit:g} s")
        # A daemon that is stopping responds immediately.
        await asyncio.sleep(0.05)


async def cancel(transport: Transport, id: str, children: bool) -> None:
    await _change(transport, id, "cancel", {"children": True} if children else {})


async def retry(transport: Transport, id: str) -> None:
    await _change(transport, id, "retry", {})


async def _change(transport: Transport, id: str, action: Literal["cancel", "retry"], options: dict[str, bool]) -> None:
    path = f"{_job_path(id)}/{action}?{transport.endpoint.lock_timeout_parameter()}"
    await transport.send("POST", path, json.dumps(options).encode(), json_as(_Changed))


async def send_signal(transport: Transport, signal: NewSignal) -> SentSignal:
    """Retries are safe, because the same signal again is a duplicate."""
    path = f"/v1/signals?{transport.endpoint.lock_timeout_parameter()}"
    return await transport.send_with_retries("POST", path, signal.json, json_as(SentSignal))


async def request(
    transport: Transport,
    method: str,
    path: str,
    body: bytes | None,
    params: Mapping[str, Any] | None,
    headers: Mapping[str, str] | None,
    timeout: float | None,
    repeat: bool,
) -> Any:
    target = f"{path}?{urlencode(params, doseq=True)}" if params else path
    send = transport.send_with_retries if repeat else transport.send
    return await send(
        method, target, body, lambda body: None if body is None else json.loads(body), timeout=timeout, headers=headers
    )
