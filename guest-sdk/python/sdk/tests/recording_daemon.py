"""A stand-in for a daemon, which hands out one job and records what the worker reports."""

import asyncio
import json
from collections.abc import Callable, Mapping
from typing import Any

from aiohttp import web
from aiohttp.test_utils import TestServer

from jobq import Client, Worker

JOB = {"id": "id", "type": "work", "payload": "{}", "attempt": 1, "max_attempts": 1, "has_steps": False}
LEASE = {"lease": "lease", "lease_ms": 600_000, "timeout_ms": 600_000, "traceparent": None}
TIMES = {"created_at": "2030-01-01T00:00:00Z", "scheduled_at": "2030-01-01T00:00:00Z"}

ENDINGS = ("complete", "fail", "step/abort")


def requests_of(handler: Callable[..., object], secrets: Mapping[str, str]) -> list[tuple[str, Any]]:
    """Runs one attempt. Returns the path below `/v1/work` and the body of each request about it."""
    return asyncio.run(_run(handler, secrets))


async def _run(handler: Callable[..., object], secrets: Mapping[str, str]) -> list[tuple[str, Any]]:
    jobs = [JOB | LEASE | TIMES]
    requests = []
    has_ended = asyncio.Event()

    async def respond(request: web.Request) -> web.Response:
        action = request.match_info["action"]
        body = json.loads(await request.read())
        if action == "claim":
            if jobs:
                return web.json_response({"jobs": [jobs.pop()]})
            await has_ended.wait()
            return web.json_response({"jobs": []})
        is_batch = action == "complete/batch"
        requests.append(("complete", body["completions"][0]) if is_batch else (action, body))
        if is_batch or action in ENDINGS:
            has_ended.set()
            worker.stop()
        responses = {
            "complete/batch": {"errors": [None]},
            "step/begin": {"state": "open", "value": None, "failure": None, "earlier_tries": 0},
            "step/fail": {"failure": body.get("failure")},
        }
        return web.json_response(responses[action]) if action in responses else web.Response(status=204)

    application = web.Application()
    application.router.add_post("/v1/work/{action:.+}", respond)
    server = TestServer(application)
    await server.start_server(access_log=None)
    async with server:
        worker = Worker(Client(str(server.make_url(""))), secrets=secrets)
        worker.job("work")(handler)
        await asyncio.to_thread(worker.run)
    return requests
