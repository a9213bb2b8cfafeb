"""A TCP proxy that adds latency to every round trip. It runs in a process of its own, so that a busy drill adds none."""

import contextlib
import queue
import socket
import subprocess
import sys
import threading
import time


class SlowLink:
    """Forwards connections from `port` on the loopback interface to a server, and delays its responses."""

    def __init__(self, server_host: str, server_port: int, milliseconds: float):
        command = [sys.executable, __file__, server_host, str(server_port), str(milliseconds)]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        self.port = int(self.process.stdout.readline())

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


def receive(source: socket.socket, chunks: queue.Queue, delay: float) -> None:
    """Queues each chunk with the time at which it is due, and an empty chunk at the end."""
    with contextlib.suppress(OSError):
        while chunk := source.recv(1 << 16):
            chunks.put((time.monotonic() + delay, chunk))
    chunks.put((time.monotonic() + delay, b""))


def deliver(chunks: queue.Queue, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while True:
            due, chunk = chunks.get()
            time.sleep(max(0, due - time.monotonic()))
            if not chunk:
                break
            target.sendall(chunk)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def relay(client: socket.socket, address: tuple, delay: float) -> None:
    with client, socket.create_connection(address) as server:
        threads = []
        for source, target, delay_here in [(client, server, 0), (server, client, delay)]:
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            chunks = queue.Queue()
            threads.append(threading.Thread(target=receive, args=(source, chunks, delay_here)))
            threads.append(threading.Thread(target=deliver, args=(chunks, target)))
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()


def main() -> None:
    host, port, milliseconds = sys.argv[1:]
    with socket.create_server(("127.0.0.1", 0)) as listener:
        print(listener.getsockname()[1], flush=True)
        while True:
            client, _ = listener.accept()
            threading.Thread(target=relay, args=(client, (host, int(port)), float(milliseconds) / 1000)).start()


if __name__ == "__main__":
    main()
