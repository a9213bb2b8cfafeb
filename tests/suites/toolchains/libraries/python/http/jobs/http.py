"""urllib, requests and httpx, over sockets that the SDK translates to wasi:http."""

import asyncio
import hashlib
import http.client
import json
import smtplib
import socket
import ssl
import urllib.error
import urllib.request
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import urlsplit

import httpx
import requests

# More than the memory limit, so that a copy of either body would exceed it.
LARGE = 150_000_000


def handle(payload, ctx):
    job = SimpleNamespace(**payload["servers"], dir=Path(payload["dir"]), run=payload["run"])
    return globals()[payload["check"]](job)


def error_of(action, *args, **options):
    try:
        action(*args, **options)
    except Exception as error:
        return type(error).__name__
    return "no error"


def address(url):
    return urlsplit(url).hostname, urlsplit(url).port


def urllib_basics(job):
    with urllib.request.urlopen(f"{job.probe}/upload", data=b"abc") as posted:
        body = posted.read().decode()
    with urllib.request.urlopen(f"{job.httpbin_plain}/redirect/2") as redirected:
        return [body, urlsplit(redirected.url).path, error_of(urllib.request.urlopen, f"{job.httpbin}/status/404")]


def requests_basics(job):
    session, url = requests.Session(), job.httpbin
    form = session.post(f"{url}/post?q=é", data={"a": "ü"}, files={"f": ("f.txt", b"content")}).json()
    return {
        "form": [form["args"], form["form"], form["files"]],
        "json": session.patch(f"{url}/patch", json={"n": [1, None]}).json()["json"],
        "cookies": session.get(f"{url}/cookies/set?a=1&b=2").json(),
        "gzip": session.get(f"{url}/gzip").json()["gzipped"],
        "auth": session.get(f"{url}/basic-auth/ana/secret", auth=("ana", "secret")).json(),
        "lines": len(list(session.get(f"{url}/stream/5", stream=True).iter_lines())),
        "head": session.head(f"{url}/bytes/10").content.decode(),
        "statuses": [session.get(f"{url}/status/{code}").status_code for code in (204, 304, 418, 503)],
        "repeated": session.get(f"{url}/response-headers?x=1&x=2").headers["x"],
        "chunked": session.post(f"{job.probe}/upload", data=iter([b"a", b"bc" * 100_000])).json(),
    }


def requests_errors(job):
    urls = [job.refused, job.untrusted, f"{job.probe}/truncated", f"{job.probe}/truncated?chunked"]
    hanging = [f"{job.probe}/hang", f"{job.probe}/hang?body"]
    return [error_of(requests.get, url) for url in urls] + [error_of(requests.get, url, timeout=1) for url in hanging]


def httpx_basics(job):
    with httpx.Client(base_url=job.httpbin, follow_redirects=True) as client:
        with client.stream("GET", f"{job.probe}/download/300000?chunked") as response:
            digest = hashlib.sha256(b"".join(response.iter_bytes())).hexdigest()
        return [
            digest,
            client.put("/put", json={"a": 1}).json()["json"],
            len(client.get("/redirect/3").history),
            error_of(client.get, f"{job.probe}/hang", timeout=1),
            client.get("/deflate").json()["deflated"],
        ]


async def httpx_concurrent(job):
    async def body():
        for _ in range(20):
            yield b"x" * 100_000

    async with httpx.AsyncClient(timeout=25) as client:
        urls = [f"{job.probe}/barrier/{job.run}/10", f"{job.probe_plain}/barrier/{job.run}/10"] * 5
        met = await asyncio.gather(*map(client.get, urls))
        uploaded = await client.post(f"{job.probe}/upload", content=body())
        downloaded = await client.get(f"{job.probe}/download/3000000")
        try:
            await asyncio.wait_for(client.get(f"{job.probe}/hang"), 0.2)
        except TimeoutError:
            return [[response.status_code for response in met], uploaded.json(), len(downloaded.content)]


async def request_in_forgotten_task(job):
    async def notify():
        async with httpx.AsyncClient(timeout=3600) as client:
            response = await client.get(f"{job.probe}/download/3000000")
        raise LookupError(f"received {len(response.content)} bytes")

    asyncio.create_task(notify())


async def hanging_request_in_forgotten_task(job):
    asyncio.create_task(httpx.AsyncClient(timeout=0.2).get(f"{job.probe}/hang"))


async def more_requests_than_connections(job):
    async def count():
        reader, writer = await asyncio.open_connection(*address(job.probe), ssl=context)
        writer.write(f"POST /count/{job.run} HTTP/1.0\r\n\r\n".encode())
        response = await reader.read()
        writer.close()
        return json.loads(response.partition(b"\r\n\r\n")[2])["count"]

    context = ssl.create_default_context()
    return sorted(await asyncio.gather(*(count() for _ in range(200)))) == list(range(1, 201))


def expect_continue(job):
    with socket.create_connection(address(job.probe_plain)) as sock, sock.makefile("rb") as response:
        sock.sendall(b"PUT /upload HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 2\r\nConnection: close\r\n\r\n")
        interim = response.readline().decode()
        sock.sendall(b"hi")
        return [interim, response.read().rpartition(b"\r\n")[2].decode()]


def large_bodies(job):
    path, received = job.dir / "large", hashlib.sha256()
    with requests.get(f"{job.probe}/download/{LARGE}", stream=True) as response, path.open("wb") as file:
        for block in response.iter_content(1 << 16):
            file.write(block)
            received.update(block)
    with path.open("rb") as file:
        sent = httpx.post(f"{job.probe}/upload", content=file).json()
    return [sent["bytes"], sent["sha256"] == received.hexdigest()]


def thousand_requests(job):
    session = requests.Session()
    return [session.post(f"{job.probe}/count/{job.run}").json() for _ in range(1000)][-1]


def thousand_unread_responses(job):
    return len([urllib.request.urlopen(f"{job.probe_plain}/download/1000") for _ in range(1000)])


def unawaited_request(job):
    connection = http.client.HTTPConnection(*address(job.refused))
    connection.request("POST", "/")


def port_probe(job):
    socket.create_connection(address(job.refused)).close()


def denied(job):
    requests.get(job.denied)


async def denied_async(job):
    await httpx.AsyncClient().get(job.denied)


def oversized(job):
    requests.get(f"{job.probe}/download/20000000?chunked")


def unverified(job):
    requests.get(job.probe, verify=False)


async def unverified_async(job):
    await httpx.AsyncClient(verify=False).get(job.probe)


def custom_authority(job):
    (job.dir / "ca.pem").write_text("")
    requests.get(job.probe, verify=str(job.dir / "ca.pem"))


def client_certificate(job):
    requests.get(job.probe, cert=__file__)


def pinned_version(job):
    context = ssl.create_default_context()
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    httpx.get(job.probe, verify=context)


def other_server_name(job):
    httpx.Client().get(job.probe, extensions={"sni_hostname": "example.com"})


def other_host_header(job):
    requests.get(job.probe, headers={"Host": "example.com"})


def proxy(job):
    requests.get(job.probe, proxies={"https": job.probe_plain})


def tls_without_http(job):
    smtplib.SMTP_SSL(*address(job.probe), context=ssl.create_default_context())


def raw_tcp_without_grant(job):
    smtplib.SMTP(*address(job.probe_plain))


def chunked_get(job):
    requests.get(f"{job.probe}/upload", data=iter([b"the host would drop this"]))
