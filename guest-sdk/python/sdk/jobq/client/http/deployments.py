"""The requests that manage deployments and schedules, and read their usage.

A deletion is sent only once. If its response were lost, a retry would find nothing to delete.
"""

import asyncio
import json
import secrets
from dataclasses import dataclass
from datetime import date
from typing import Any
from urllib.parse import quote, urlencode

from ...errors import ConnectionFailed, JobqError, Unavailable, UnexpectedResponse
from ...values.duration import Duration, seconds
from ...values.encoding import Confidential, encode
from ...values.job_type import TypeName, name_of
from ..deployment import DeployedType, DeployedVersion, Deployment, DeployResult
from ..schedule import Schedule
from ..usage import Usage
from .retries import Retries
from .transport import Transport, json_as, no_content

# The default timeout of a request that loads code. The daemon may have to compile it first, which can take minutes.
LOAD_TIMEOUT = "15m"


@dataclass
class _Deployments:
    deployments: list[DeployedType]


@dataclass
class _Versions:
    versions: list[DeployedVersion]


@dataclass
class _Session:
    roles: list[str]


@dataclass
class _UsagePage:
    usage: list[Usage]
    next: str | None


async def deploy(
    transport: Transport,
    type: TypeName[Any],
    body: Confidential,
    if_match: str | None,
    dry_run: bool,
    timeout: Duration,
) -> DeployResult:
    path = _type_path(type) + ("?dry_run=true" if dry_run else "")
    return await _load(transport, "PUT", path, body, if_match, timeout)


async def get(transport: Transport, type: TypeName[Any]) -> Deployment:
    return await transport.send_with_retries("GET", _type_path(type), None, json_as(Deployment))


async def list_types(transport: Transport) -> list[DeployedType]:
    response = await transport.send_with_retries("GET", "/v1/deployments", None, json_as(_Deployments))
    return response.deployments


async def list_versions(transport: Transport, type: TypeName[Any]) -> list[DeployedVersion]:
    response = await transport.send_with_retries("GET", f"{_type_path(type)}/versions", None, json_as(_Versions))
    return response.versions


async def restore(
    transport: Transport, type: TypeName[Any], version: int, if_match: str | None, timeout: Duration
) -> DeployResult:
    path = f"{_type_path(type)}/restore"
    body = encode({"version": version}, "request")
    return await _load(transport, "POST", path, body, if_match, timeout)


async def delete(transport: Transport, type: TypeName[Any], if_match: str | None) -> None:
    await transport.send("DELETE", _type_path(type), None, no_content, headers=_precondition(if_match))


async def set_schedule(transport: Transport, name: str, body: bytes) -> Schedule:
    """Retries are safe, because they store and return the same schedule."""
    return await transport.send_with_retries("PUT", _schedule_path(name), body, _parse_schedule)


async def delete_schedule(transport: Transport, name: str) -> None:
    await transport.send("DELETE", _schedule_path(name), None, no_content)


async def usage(
    transport: Transport, since: date | str | None, until: date | str | None, type: TypeName[Any] | None
) -> list[Usage]:
    filters = {"since": since, "until": until, "type": None if type is None else name_of(type)}
    query = {name: value for name, value in filters.items() if value is not None}
    entries = []
    while True:
        page = await transport.send_with_retries("GET", f"/v1/usage?{urlencode(query)}", None, json_as(_UsagePage))
        entries += page.usage
        if page.next is None:
            return entries
        query["since"] = page.next


async def _load(
    transport: Transport, method: str, path: str, body: bytes, if_match: str | None, timeout: Duration
) -> DeployResult:
    """Sends a request that makes the daemon load code, which may take longer than a proxy waits.

    If the response is lost although the daemon is still there, the request is repeated with the same key, and so waits
    for the same work.
    """
    headers = {**_precondition(if_match), "Idempotency-Key": secrets.token_hex(16)}
    parse = json_as(DeployResult)
    retries = Retries(seconds(timeout))
    while True:
        try:
            return await transport.send(method, path, body, parse, timeout=retries.time_left(), headers=headers)
        except JobqError as error:
            delay = retries.delay_after(error)
            if delay is None or not _is_lost(error) or not await _is_daemon_there(transport):
                raise
        await asyncio.sleep(delay)


def _is_lost(error: JobqError) -> bool:
    """Whether the connection was cut, or a proxy has responded that it gave up."""
    if isinstance(error, Unavailable):
        return error.code == ""
    return isinstance(error, ConnectionFailed) and not isinstance(error, UnexpectedResponse) and error.outcome_unknown


async def _is_daemon_there(transport: Transport) -> bool:
    try:
        await transport.send("GET", "/v1/session", None, json_as(_Session))
    except JobqError:
        return False
    return True


def _type_path(type: TypeName[Any]) -> str:
    return f"/v1/types/{quote(name_of(type), safe='')}"


def _schedule_path(name: str) -> str:
    return f"/v1/schedules/{quote(name, safe='')}"


def _precondition(if_match: str | None) -> dict[str, str]:
    return {} if if_match is None else {"If-Match": f'"{if_match}"'}


def _parse_schedule(body: bytes | None) -> Schedule:
    return Schedule.from_json(json.loads(body or b""))
