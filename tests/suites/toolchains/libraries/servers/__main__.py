"""Starts the servers, writes the certificate authority to the given file, and prints their URLs as one line of JSON.

Runs until stdin is closed.
"""

import asyncio
import contextlib
import json
import logging
import socket
import ssl
import sys
import threading

# httpbin logs a warning when it is imported.
logging.disable(logging.WARNING)

import apis
import httpbin
import localstripe.server
import mariadb
import postgres
import redis_server
import smtp
import trustme
from aiohttp import web
from moto.moto_server.werkzeug_app import create_backend_app
from probe import Probe
from werkzeug.serving import make_server

HOST = "127.0.0.1"


async def main(stack: contextlib.ExitStack) -> None:
    authority = trustme.CA()
    authority.cert_pem.write_to_path(sys.argv[1])
    trusted, untrusted = tls_context(authority), tls_context(trustme.CA())

    probe = serve(Probe())
    httpbin_port = serve(make_server(HOST, 0, httpbin.app, threaded=True))
    s3 = serve(make_server(HOST, 0, create_backend_app("s3"), threaded=True))
    stripe = await serve_stripe()
    apis_port = await serve_application(apis.application())
    # Like a hosted database, PostgreSQL has an authority of its own, which a client must be given.
    postgres_authority = trustme.CA()
    postgres_port = stack.enter_context(postgres.serve(postgres_authority))
    mysql_port = stack.enter_context(mariadb.serve(authority))
    _redis, redis_port = redis_server.start()
    # Bound but not listening, so that nothing else takes the port.
    closed = socket.socket()
    closed.bind((HOST, 0))

    urls = {
        "httpbin": await proxy(httpbin_port, trusted),
        "httpbin_plain": f"http://{HOST}:{httpbin_port}",
        "s3": await proxy(s3, trusted),
        "stripe": await proxy(stripe, trusted),
        "stripe_plain": f"http://{HOST}:{stripe}",
        "apis": await proxy(apis_port, trusted),
        "probe": await proxy(probe, trusted),
        "probe_plain": f"http://{HOST}:{probe}",
        "probe_by_name": (await proxy(probe, trusted)).replace(HOST, "localhost"),
        "untrusted": await proxy(probe, untrusted),
        "refused": f"http://{HOST}:{closed.getsockname()[1]}",
        "denied": await proxy(probe, None),
        "echo": await serve_echo(trusted),
        "echo_plain": await serve_echo(None),
        "smtp": f"smtp://localhost:{await smtp.start(trusted, uses_starttls=True)}",
        "smtps": f"smtps://localhost:{await smtp.start(trusted, uses_starttls=False)}",
        "redis": (await proxy(redis_port, trusted)).replace("https", "rediss"),
        "mysql": f"mysql://localhost:{mysql_port}",
        "postgres": f"postgres://localhost:{postgres_port}",
        "postgres_by_address": f"postgres://{HOST}:{postgres_port}",
        "postgres_authority": postgres_authority.cert_pem.bytes().decode(),
    }
    print(json.dumps(urls), flush=True)
    await asyncio.to_thread(sys.stdin.read)


def tls_context(authority: trustme.CA) -> ssl.SSLContext:
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    authority.issue_cert(HOST, "localhost").configure_cert(context)
    return context


def serve(server) -> int:
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_address[1]


async def serve_stripe() -> int:
    # Otherwise localstripe shares its state with other runs, through a file in /tmp.
    type(localstripe.server.store).dump_to_disk = lambda _: None
    return await serve_application(localstripe.server.app)


async def serve_application(app: web.Application) -> int:
    runner = web.AppRunner(app, access_log=None)
    await runner.setup()
    await web.TCPSite(runner, HOST, 0).start()
    return runner.addresses[0][1]


async def serve_echo(context: ssl.SSLContext | None) -> str:
    """Starts a TCP server that sends a greeting and then returns all that it receives. Returns its URL."""

    async def echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"ready\n")
        await copy(reader, writer)

    server = await asyncio.start_server(echo, HOST, 0, ssl=context)
    return f"{'tls' if context else 'tcp'}://{HOST}:{server.sockets[0].getsockname()[1]}"


async def proxy(port: int, context: ssl.SSLContext | None) -> str:
    """Forwards a new port to `port`, terminating TLS if there is a context, and returns its URL."""

    async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        upstream_reader, upstream_writer = await asyncio.open_connection(HOST, port)
        await asyncio.gather(copy(reader, upstream_writer), copy(upstream_reader, writer))

    server = await asyncio.start_server(forward, HOST, 0, ssl=context, backlog=256)
    return f"{'https' if context else 'http'}://{HOST}:{server.sockets[0].getsockname()[1]}"


async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.suppress(OSError), contextlib.closing(writer):
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()


with contextlib.ExitStack() as running:
    asyncio.run(main(running))
