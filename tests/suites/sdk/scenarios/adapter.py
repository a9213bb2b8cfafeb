"""Runs an adapter program, sends it commands, and collects its events."""

import json
import subprocess
import sys
import threading
import unittest
from collections.abc import Callable
from itertools import count
from pathlib import Path
from typing import IO, Any, Literal

from tests.daemon import WAIT_TIMEOUT

Language = Literal["python", "asyncio", "node", "go"]
Event = dict[str, Any]

_DIRECTORY = Path(__file__).parent / "adapters"
_COMMANDS: dict[Language, list[str | Path]] = {
    "python": [sys.executable, _DIRECTORY / "python.py"],
    "asyncio": [sys.executable, _DIRECTORY / "python.py", "asyncio"],
    "node": ["node", _DIRECTORY / "node.mjs"],
    "go": [_DIRECTORY.parents[1] / "go/go", "run", _DIRECTORY / "go.go"],
}

# The commands for which an SDK has nothing. A scenario that sends one is skipped.
_LACKING: dict[Language, set[str]] = {"go": {"work"}}


class Adapter:
    def __init__(self, language: Language) -> None:
        self._language = language
        pipe = subprocess.PIPE
        self.process = subprocess.Popen(_COMMANDS[language], stdin=pipe, stdout=pipe, stderr=pipe, encoding="utf-8")
        self.log: list[str] = []
        """The lines of output that aren't events."""
        self._events: list[Event] = []
        self._tickets = count()
        self._changed = threading.Condition()
        self._open_streams = 2
        for stream in (self.process.stdout, self.process.stderr):
            threading.Thread(target=self._read, args=[stream], daemon=True).start()

    def start(self, command: str, **arguments: object) -> Callable[[], Any]:
        """Sends a command, and returns a function that waits for its reply."""
        if command in _LACKING.get(self._language, ()):
            raise unittest.SkipTest(f"the {self._language} SDK has no `{command}`")
        assert self.process.stdin
        ticket = next(self._tickets)
        print(
            json.dumps({"command": command, "ticket": ticket, "arguments": arguments}),
            file=self.process.stdin,
            flush=True,
        )

        def reply() -> Any:
            [event] = self.wait_for(ticket=ticket)
            assert "crash" not in event, event["crash"]
            return event["reply"]

        return reply

    def open(self, gate: str) -> None:
        self.start("open", name=gate)()

    def events(self, **fields: object) -> list[Event]:
        """Returns the events so far that have these fields."""
        return [event for event in self._events if fields.items() <= event.items()]

    def wait_for(self, count: int = 1, /, **fields: object) -> list[Event]:
        """Waits until `count` events have these fields, and returns all that do."""
        self._wait(f"{count} events with {fields}", lambda: len(self.events(**fields)) >= count)
        return self.events(**fields)

    def wait_for_log(self, text: str) -> None:
        self._wait(f"`{text}`", lambda: any(text in line for line in self.log))

    def sync(self) -> None:
        """Waits until the events that the program has emitted so far have arrived."""
        self.open(f"sync {next(self._tickets)}")

    def close(self) -> None:
        assert self.process.stdin
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()

    def _wait(self, what: str, holds: Callable[[], bool]) -> None:
        with self._changed:
            self._changed.wait_for(lambda: holds() or not self._open_streams, WAIT_TIMEOUT)
            assert holds(), f"the adapter didn't print {what}, but:\n{''.join(self.log)}"

    def _read(self, stream: IO[str]) -> None:
        with stream:
            for line in stream:
                with self._changed:
                    if line.startswith('{"'):
                        self._events.append(json.loads(line))
                    else:
                        self.log.append(line)
                    self._changed.notify_all()
        with self._changed:
            self._open_streams -= 1
            self._changed.notify_all()
