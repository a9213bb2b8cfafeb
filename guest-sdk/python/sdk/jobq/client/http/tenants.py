"""The requests that manage tenants."""

from dataclasses import dataclass
from urllib.parse import quote, urlencode

from ...values.duration import Duration, seconds
from ...values.encoding import encode
from ..tenant import Tenant
from .transport import Transport, json_as, no_content

# The default timeout of a deletion. The daemon responds once it has erased every job, which can take minutes.
ERASE_TIMEOUT = "15m"


@dataclass
class _Page:
    tenants: list[Tenant]
    next: str | None


async def set_tenant(transport: Transport, name: str, plan: str | None, suspended: bool | None) -> Tenant:
    fields = {"plan": plan, "suspended": suspended}
    changes = {key: value for key, value in fields.items() if value is not None}
    return await transport.send_with_retries("PUT", _path(name), encode(changes, "tenant"), json_as(Tenant))


async def get(transport: Transport, name: str) -> Tenant:
    return await transport.send_with_retries("GET", _path(name), None, json_as(Tenant))


async def list_tenants(transport: Transport) -> list[Tenant]:
    query: dict[str, str] = {}
    tenants = []
    while True:
        page = await transport.send_with_retries("GET", f"/v1/tenants?{urlencode(query)}", None, json_as(_Page))
        tenants += page.tenants
        if page.next is None:
            return tenants
        query["cursor"] = page.next


async def rotate_token(transport: Transport, name: str) -> Tenant:
    """The request is sent only once. A delayed first try could otherwise revoke the token of its retry."""
    return await transport.send("POST", f"{_path(name)}/token", None, json_as(Tenant))


async def delete(transport: Transport, name: str, timeout: Duration) -> None:
    await transport.send("DELETE", _path(name), None, no_content, timeout=seconds(timeout))


def _path(name: str) -> str:
    return f"/v1/tenants/{quote(name, safe='')}"
