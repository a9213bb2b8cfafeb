"""A loopback HTTP server that delays each response. It parses as little as it can, to leave the CPU to the queues."""

import asyncio
import contextlib
import re
import threading
from collections.abc import Iterator

DELAY = 0.05
# A minimal chat completion, which every client accepts.
BODY = b'{"id": "1", "choices": [{"index": 0, "message": {"role": "assistant", "content": "2"}}]}'
RESPONSE = b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%b" % (len(BODY), BODY)


class SlowApi:
    def __init__(self, delay: float):
        self.delay = delay
        self.origin, self.responses = "", 0

    async def respond(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(asyncio.IncompleteReadError, ConnectionError):
            while True:
                head = await reader.readuntil(b"\r\n\r\n")
                await reader.readexactly(int(re.search(rb"(?i)content-length: *(\d+)", head)[1]))
                await asyncio.sleep(self.delay)
                self.responses += 1
                writer.write(RESPONSE)


@contextlib.contextmanager
def serve(delay=DELAY) -> Iterator[SlowApi]:
    """Runs the server in a thread of this process."""
    api, done = SlowApi(delay), threading.Event()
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
