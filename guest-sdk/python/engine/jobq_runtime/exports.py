"""The functions that the host calls. `guest-sdk/engine.wit` describes those that load a script."""

import gc

from componentize_py_types import Err
from jobq.handler.answers import described
from jobq.values.encoding import printable
from wit_world.exports.script import Effect, Variable
from wit_world.imports import jobq_handler_types as types

from . import attempt, environment, event_loop, sealed, shutdown
from .script import checks, compiler, evaluation
from .script.errors import LoadError, explain
from .script.program import Program

# Set by `install`.
program: Program


def compile(file_name: str, plan: bytes | None) -> bytes:
    try:
        script = compiler.compile_script(file_name, plan)
        if plan is None:
            checks.run(script)
        return script.encode()
    except (LoadError, SyntaxError) as error:
        raise Err(printable(explain(error))) from None


def install(code: bytes) -> None:
    global program
    script = compiler.Script.decode(code)
    script.mount()
    program = Program(script)


def evaluate(variables: list[Variable], now_ms: int) -> Effect | None:
    sealed.wall_clock = now_ms * 1_000_000
    values = {variable.name: variable.value for variable in variables}
    try:
        environment.prepare(values)
    except ValueError as error:
        raise Err(str(error)) from None
    try:
        plan = evaluation.run(program, secrets=values.keys() - environment.known)
    except LoadError as error:
        raise Err(printable(explain(error))) from None

    if plan is not None:
        return Effect(printable(plan.reason), plan.encode())
    gc.collect()
    gc.freeze()
    return None


def handle(job: types.Job) -> str:
    sealed.unseal()
    return attempt.run(program, job)


def run_exit_hooks() -> None:
    try:
        event_loop.cancel()
        shutdown.run()
    except Exception as error:
        raise Err(printable(described(error))) from None
