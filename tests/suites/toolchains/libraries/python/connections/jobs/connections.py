"""Protocols that use TLS on a raw connection."""

import asyncio
import select
import smtplib
import socket
import ssl
from email.message import EmailMessage
from urllib.parse import urlsplit

import pg8000.native
import redis
import redis.asyncio

PASSWORD = "correct horse battery"


def handle(payload, ctx):
    return globals()[payload["check"]](payload["servers"], payload["run"])


def address(url: str) -> tuple[str, int]:
    return urlsplit(url).hostname, urlsplit(url).port


def connect_to_postgres(servers, **options) -> pg8000.native.Connection:
    host, port = address(servers["postgres"])
    return pg8000.native.Connection("shop", host=host, port=port, database="postgres", password=PASSWORD, **options)


def postgres(servers, _):
    """pg8000 binds its login to the server's certificate."""
    context = ssl.create_default_context(cadata=servers["postgres_authority"])
    with connect_to_postgres(servers, ssl_context=context) as connection:
        is_encrypted = connection.run("select ssl from pg_stat_ssl where pid = pg_backend_pid()")
        rows = connection.run("select :name || n, n / 8.0 from generate_series(1, 20000) n", name="größe")
        return [is_encrypted, rows[-2:], connection.channel_binding[0]]


def postgres_untrusted(servers, _):
    connect_to_postgres(servers)


def send(server: smtplib.SMTP) -> str:
    message = EmailMessage()
    message["From"] = "shop@example.com"
    message["Subject"] = "Grüße"
    message.set_content("Hello\n.\n")
    message.add_attachment(bytes(range(256)) * 4000, "application", "octet-stream", filename="a.bin")
    server.login("shop", PASSWORD)
    server.mail("shop@example.com")
    server.rcpt("ana@example.com")
    _, reply = server.data(message.as_string())
    return reply.decode()


def smtp_starttls(servers, _):
    with smtplib.SMTP(*address(servers["smtp"])) as server:
        server.starttls(context=ssl.create_default_context())
        return send(server)


def smtp_default_context(servers, _):
    with smtplib.SMTP(*address(servers["smtp"])) as server:
        server.starttls()
        return send(server)


def smtp_ssl(servers, _):
    with smtplib.SMTP_SSL(*address(servers["smtps"])) as server:
        return send(server)


def smtp_other_name(servers, _):
    with smtplib.SMTP(*address(servers["smtp"])) as server:
        server._host = "mail.example.com"
        server.starttls(context=ssl.create_default_context())


def redis_tls(servers, run):
    client = redis.from_url(servers["redis"], decode_responses=True)
    return client.pipeline().rpush(run, "ä", "b" * 300_000).lindex(run, 0).lpos(run, "b" * 300_000).execute()


async def redis_async(servers, run):
    async with redis.asyncio.from_url(servers["redis"]) as client:
        return sorted(await asyncio.gather(*(client.incr(run) for _ in range(3))))


async def async_starttls(servers, _):
    host, port = address(servers["smtp"])
    reader, writer = await asyncio.open_connection(host, port)
    await reader.readline()
    writer.write(b"STARTTLS\r\n")
    await reader.readline()
    await writer.start_tls(ssl.create_default_context(), server_hostname=host)
    writer.write(b"HELO a\r\n")
    return (await reader.readline()).decode()


def unread_plain_text(servers, _):
    connection = socket.create_connection(address(servers["echo_plain"]))
    select.select([connection], [], [])
    ssl.create_default_context().wrap_socket(connection, server_hostname="127.0.0.1")


def already_encrypted(servers, _):
    """The grant has `/tls`, and the library asks for TLS too."""
    host, port = address(servers["echo"])
    connection = ssl.create_default_context().wrap_socket(socket.create_connection((host, port)), server_hostname=host)
    return connection.makefile().readline()


def denied(servers, _):
    smtplib.SMTP_SSL(*address(servers["smtps"]))
