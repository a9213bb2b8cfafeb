"""Chooses the proxy for a daemon's URL."""

import ipaddress
from contextlib import suppress
from urllib.parse import urlsplit
from urllib.request import getproxies_environment, proxy_bypass

from yarl import URL


def proxy_for(url: str) -> URL | None:
    """Returns the proxy in `HTTPS_PROXY`, if the daemon uses TLS, is on another machine and isn't in `NO_PROXY`.

    Plain HTTP never uses a proxy, which could read the token. Raises `ValueError` if the variable is invalid.
    """
    daemon = urlsplit(url)
    host = daemon.hostname or ""
    value = getproxies_environment().get("https")
    if not value or daemon.scheme != "https" or _is_this_machine(host) or proxy_bypass(host):
        return None

    with suppress(ValueError):
        proxy = URL(value if "://" in value else f"http://{value}")
        if proxy.scheme in ("http", "https") and proxy.host:
            return proxy
    # The message doesn't quote the value, which may contain a password.
    raise ValueError("HTTPS_PROXY is invalid: expected a URL such as http://proxy.example.com:3128")


def _is_this_machine(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host.rstrip(".").rpartition(".")[2] == "localhost"
