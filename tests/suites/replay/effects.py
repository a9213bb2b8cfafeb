"""The world outside jobq: a server on which steps have their side effects, and which says what code is running."""

import http.server
import json
import random
import threading
import time
from dataclasses import dataclass, field

from generate import Program, Twist, nodes_by_name
from reference import Path

# The share of side effects after which the handler is told to exit at once. In a worker, that ends all of its attempts.
CRASH_RATE = 0.02

# How often one job may be told to exit.
MAX_EXITS = 2

# How many attempts of a job may fail. In the sandbox, an exit is such a failure, so it must not be the last one.
MAX_FAILURES = 4


@dataclass
class Effect:
    step: str
    # Such as `ok step3 #2`. The number counts the step's runs, so a handler that mixes two runs up gives itself away.
    outcome: str
    # The step that `path` belongs to, or "" for the handler. A step with a body reports the path of that body.
    scope: str
    # What had been seen when the step ran.
    path: Path
    choices: dict[str, str]
    # Whether the handler or the enclosing step had ended.
    is_late: bool
    # The attempt's number, which a suspension doesn't change, and how often the handler had been started.
    attempt: int
    start: int
    is_after_retry: bool
    time: float


@dataclass
class World:
    """The outside world of one job."""

    program: Program
    effects: list[Effect] = field(default_factory=list)
    starts: int = 0
    # The numbers of the attempts that were told to exit. One whose handler has already thrown reports only that error.
    exits: list[int] = field(default_factory=list)
    was_retried: bool = False
    has_run_old_code: bool = False
    # When the handler last made a request.
    active_at: float = field(default_factory=time.monotonic)

    def start(self, version: str | None) -> dict:
        """Returns whether the handler takes the new side of a change.

        In the sandbox, that depends on the `version` of its file. A daemon can't see the version of a worker, so chance
        stands in for workers of both versions. It also decides a value that the handler reads outside steps.
        """
        self.starts += 1
        is_changed = version == "new"
        if version is None or self.program.twist == Twist.READ:
            is_changed = random.random() < 0.5
        self.has_run_old_code |= not is_changed
        return {"start": self.starts, "is_changed": is_changed}

    def padding(self, step: str) -> bytes:
        return b" " * dict(nodes_by_name(self.program.workflow))[step]["bytes"]

    def effect(self, step: str, **report) -> str:
        verdicts = dict(nodes_by_name(self.program.workflow))[step]["verdicts"]
        number = 1 + sum(effect.step == step for effect in self.effects)
        verdict = verdicts[min(number, len(verdicts)) - 1]
        outcome = f"{verdict} {step} #{number}"
        self.effects.append(Effect(step, outcome, is_after_retry=self.was_retried, time=time.monotonic(), **report))
        may_exit = len(self.exits) < MAX_EXITS and report["attempt"] < MAX_FAILURES
        if may_exit and random.random() < CRASH_RATE:
            self.exits.append(report["attempt"])
            return "crash"
        return outcome


class EffectServer(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.origin = f"http://127.0.0.1:{self.server_port}"
        self.worlds: list[World] = []
        self.effect_count = 0
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def add(self, world: World) -> int:
        """Returns the number by which a handler refers to its world."""
        self.worlds.append(world)
        return len(self.worlds) - 1

    def answer(self, number: int, action: str, arguments: dict) -> object:
        world = self.worlds[number]
        world.active_at = time.monotonic()
        if action == "pause":
            # Work outside steps takes longer in some attempts than in others.
            return time.sleep(random.choice([0, 0.02, 0.2]))
        with self.lock:
            if action == "start":
                return world.start(**arguments)
            self.effect_count += 1
            return world.effect(**arguments)

    def handle_error(self, request, client_address):
        """Says nothing of handlers that were killed in the middle of a request."""


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["content-length"])))
        body = json.dumps(self.server.answer(**request)).encode()
        if request["action"] == "effect":
            body += self.server.worlds[request["number"]].padding(request["arguments"]["step"])
        self.send_response(200)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass
