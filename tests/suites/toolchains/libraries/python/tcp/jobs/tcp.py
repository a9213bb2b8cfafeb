"""Protocols other than HTTP, under the `tcp` grant."""

import asyncio
import contextlib
import socket
from types import SimpleNamespace
from urllib.parse import urlsplit


def handle(payload, ctx):
    addresses = {name: (urlsplit(url).hostname, urlsplit(url).port) for name, url in payload["servers"].items()}
    return globals()[payload["check"]](SimpleNamespace(**addresses))


def server_speaks_first(servers):
    with socket.create_connection(servers.echo_plain) as sock, sock.makefile(encoding="utf-8") as lines:
        greeting = lines.readline()
        sock.sendall("grüß dich\n".encode())
        return [greeting, lines.readline()]


def half_close(servers):
    with socket.create_connection(servers.echo_plain) as sock, sock.makefile() as stream:
        sock.sendall(b"last words")
        sock.shutdown(socket.SHUT_WR)
        return stream.read()


def read_timeout(servers):
    with socket.create_connection(servers.echo_plain) as sock, sock.makefile() as lines:
        lines.readline()
        sock.settimeout(0.1)
        try:
            sock.recv(1)
        except TimeoutError as error:
            return str(error)


async def large_stream(servers):
    data = bytes(range(256)) * 20_000
    reader, writer = await asyncio.open_connection(*servers.echo_plain)
    greeting = await reader.readline()
    writer.write(data)
    writer.write_eof()
    return [greeting.decode(), await reader.read() == data]


def tls_by_the_host(servers):
    with socket.create_connection(servers.echo) as sock, sock.makefile() as lines:
        return lines.readline()


def port_tests(servers):
    def is_open(address):
        with contextlib.suppress(OSError), socket.create_connection(address):
            return True
        return False

    addresses = [servers.echo_plain, servers.refused]
    return [[is_open(address), socket.socket().connect_ex(address) == 0] for address in addresses]


def dropped_socket(servers):
    socket.create_connection(servers.refused)


async def async_port_test(servers):
    _, writer = await asyncio.open_connection(*servers.refused)
    writer.close()
    await writer.wait_closed()


async def async_write_without_drain(servers):
    _, writer = await asyncio.open_connection(*servers.echo_plain)
    writer.write(b"jobs.done 1\n")
    writer.close()
