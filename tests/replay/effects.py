"""The server on which steps have their side effects."""

import collections
import http.server
import json
import random
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

# The share of side effects after which the handler is told to exit at once. In a worker, that ends all of its attempts.
CRASH_RATE = 0.02

# The share of requests outside steps that may take longer than the timeouts around them.
SLOW_RATE = 0.2


@dataclass
class Effect:
    step: str
    # Such as `ok step3 #2`. The number counts the step's runs, so a handler that mixes two runs up gives itself away.
    outcome: str
    # What the handler had seen when the step ran.
    path: list[list[str]]


class EffectServer(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, throws: Callable[[str, str], str]):
        """`throws` takes the id of a job and the name of a step, and returns that field of the step."""
        super().__init__(("127.0.0.1", 0), Handler)
        self.origin = f"http://127.0.0.1:{self.server_port}"
        self.throws = throws
        self.count = 0
        self.effects: dict[str, list[Effect]] = collections.defaultdict(list)
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def record(self, id: str, name: str, path: list[list[str]]) -> str:
        with self.lock:
            throws = self.throws(id, name)
            number = 1 + sum(effect.step == name for effect in self.effects[id])
            is_declined = throws == "always" or (throws == "once" and number == 1)
            outcome = f"{'declined' if is_declined else 'ok'} {name} #{number}"
            self.effects[id].append(Effect(name, outcome, path))
            self.count += 1
        return "crash" if random.random() < CRASH_RATE else outcome

    def handle_error(self, request, client_address):
        """Says nothing of handlers that were killed in the middle of a request."""


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        """Stands for work outside steps, which takes longer in some attempts than in others."""
        is_slow = random.random() < SLOW_RATE
        time.sleep(random.uniform(0, 1.5 if is_slow else 0.1))
        self.respond("prepared")

    def do_POST(self):
        self.respond(self.server.record(**json.loads(self.rfile.read(int(self.headers["content-length"])))))

    def respond(self, outcome: str) -> None:
        self.send_response(200)
        self.send_header("content-length", str(len(outcome)))
        self.end_headers()
        self.wfile.write(outcome.encode())

    def log_message(self, *_):
        pass
