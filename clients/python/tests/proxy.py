"""A proxy in front of the daemon that loses requests and responses."""

import socket
import threading
from contextlib import suppress
from typing import Literal


class Proxy:
    """Passes everything on, except for what `lose` names."""

    def __init__(self, port: int) -> None:
        self._port = port
        self._to_lose: list[tuple[bytes, str]] = []
        self._server = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._server.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def lose(self, path: str, *parts: Literal["request", "response"]) -> None:
        """Closes the connection instead of passing on this part of the next request to this path, and so on."""
        self._to_lose = [(path.encode(), part) for part in parts]

    def has_lost_all(self) -> bool:
        return not self._to_lose

    def close(self) -> None:
        self._server.close()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                client, _ = self._server.accept()
                daemon = socket.create_connection(("127.0.0.1", self._port))
                losing = threading.Event()
                threading.Thread(target=self._requests, args=(client, daemon, losing), daemon=True).start()
                threading.Thread(target=self._responses, args=(client, daemon, losing), daemon=True).start()

    def _requests(self, client: socket.socket, daemon: socket.socket, losing: threading.Event) -> None:
        with suppress(OSError):
            while data := client.recv(65536):
                if self._to_lose and self._to_lose[0][0] in data:
                    losing.set()
                    if self._to_lose.pop(0)[1] == "request":
                        break
                daemon.sendall(data)
            daemon.shutdown(socket.SHUT_WR)

    def _responses(self, client: socket.socket, daemon: socket.socket, losing: threading.Event) -> None:
        with suppress(OSError), client, daemon:
            while (data := daemon.recv(65536)) and not losing.is_set():
                client.sendall(data)
            client.shutdown(socket.SHUT_RDWR)
