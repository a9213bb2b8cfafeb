"""A loopback HTTP server that delays each response. It parses as little as it can, to leave the CPU to the queues."""

import asyncio
import contextlib
import re
import threading
from collections.abc import Iterator

DELAY = 0.05
RESPONSE = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"


class SlowApi:
    def __init__(self):
        self.origin, self.responses = "", 0

    async def respond(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(asyncio.IncompleteReadError, ConnectionError):
            while True:
                head = await reader.readuntil(b"\r\n\r\n")
                await reader.readexactly(int(re.search(rb"(?i)content-length: *(\d+)", head)[1]))
                await asyncio.sleep(DELAY)
                self.responses += 1
                writer.write(RESPONSE)


@contextlib.contextmanager
def serve() -> Iterator[SlowApi]:
    """Runs the server in a thread of this process."""
    api, done = SlowApi(), threading.Event()
    with asyncio.Runner() as runner:
        server = runner.run(asyncio.start_server(api.respond, "127.0.0.1", backlog=1024))
        api.origin = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        thread = threading.Thread(target=runner.run, args=[asyncio.to_thread(done.wait)])
        thread.start()
        try:
            yield api
        finally:
            done.set()
            thread.join()
            server.close()
