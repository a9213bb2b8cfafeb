"""Rehearses attempts while the engine is built, so that the interpreter has specialized their code and filled its caches."""

import atexit
import contextlib
import logging
from collections.abc import Iterator
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any, Literal

from wit_world.imports import context, reuse
from wit_world.imports import jobq_handler_types as types

from jobq.handler.context import Context
from jobq.handler.function import Handler

from . import attempt, logs, lost_work, sealed

ROUNDS = 50

PAYLOADS = ['{"number": 1}', '{"number": 2, "text": "é", "choice": "b", "items": [1.5, true, null, {"at": "x"}]}']

logger = logging.Logger("warm-up")
logger.addHandler(logs.host_handler())


@dataclass
class Payload:
    number: int
    text: str | None = None
    choice: Literal["a", "b"] = "a"
    items: list[Any] | None = None


def handle(payload: Payload, ctx: Context) -> dict[str, Any]:
    """Stands in for a script's handler."""
    logger.info("attempt %d of %s", ctx.attempt, payload.text)
    return {"number": payload.number, "items": payload.items}


def run() -> None:
    handler = Handler(handle)
    program = SimpleNamespace(resume=lambda: handler)
    with (
        replaced(lost_work, "reasons", []),
        replaced(context, "returned", lambda result: None),
        replaced(reuse, "is_enabled", lambda: False),
        replaced(atexit, "_run_exitfuncs", lambda: None),
        replaced(sealed, "postponed_output", []),
    ):
        for payload in PAYLOADS * ROUNDS:
            attempt.run(program, types.Job("id", "type", payload, 1, 3))


@contextlib.contextmanager
def replaced(module: object, name: str, value: object) -> Iterator[None]:
    original = getattr(module, name)
    setattr(module, name, value)
    try:
        yield
    finally:
        setattr(module, name, original)
