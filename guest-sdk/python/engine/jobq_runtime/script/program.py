"""Runs the top-level code of a script: a part of it while the script is loaded, and the rest in an attempt."""

import importlib
import importlib.util
import sys
import types
from collections.abc import Coroutine, Generator

from jobq.handler.answers import Fatal
from jobq.handler.function import Handler

from .. import environment, logs
from . import assumptions, generators, renewed
from .compiler import PAUSE, Script

NO_HANDLE = "it defines no function `handle(payload, ctx)`"


def handler_of(module: types.ModuleType) -> Handler:
    if not callable(getattr(module, "handle", None)):
        raise Fatal(NO_HANDLE)
    handler = Handler(module.handle)
    logs.start(module.__name__)
    return handler


class Pause:
    def __await__(self) -> Generator[None]:
        yield


class Program:
    def __init__(self, script: Script) -> None:
        self.script = script
        # Set once all top-level code has run.
        self.handler: Handler | None = None
        self._top_level: Coroutine | None = None
        self._is_warm = False

    def advance(self) -> None:
        """Runs top-level code until the pause or the end."""
        self._top_level = self._top_level or self._run_top_level()
        try:
            self._top_level.send(None)
        except StopIteration as end:
            self.handler = end.value

    def resume(self) -> Handler:
        """Makes the snapshot the start of this attempt, and runs the top-level code that is left."""
        if self._is_warm:
            environment.renew_trace()
            return self.handler
        self._is_warm = True
        generators.seed()
        renewed.renew()
        environment.complete()
        if assumptions.start_over_if_broken():
            self.handler = None
            self._top_level = None
        if self.handler is None:
            with assumptions.guarding_variables():
                while self.handler is None:
                    self.advance()
        return self.handler

    async def _run_top_level(self) -> Handler:
        contents, code, plan = self.script
        if plan and plan.line == 0:
            await Pause()
        package, _, name = contents.module.rpartition(".")
        parent = importlib.import_module(package) if package else None
        # The package may have imported it.
        if contents.module in sys.modules:
            return handler_of(sys.modules[contents.module])

        module = importlib.util.module_from_spec(importlib.util.spec_from_file_location(contents.module, contents.path))
        sys.modules[contents.module] = module
        if plan and plan.line > 0:
            setattr(module, PAUSE, Pause())
            await eval(code, vars(module))
            delattr(module, PAUSE)
        else:
            exec(code, vars(module))
        if parent:
            setattr(parent, name, module)
        return handler_of(module)
