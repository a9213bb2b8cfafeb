"""A handler's function: how it is called, from the payload's JSON to the result's."""

import inspect
from collections.abc import Awaitable, Callable
from typing import Any, TypeGuard

from ..errors import EncodingError
from ..values.encoding import UnfinishedValue, printable, to_json
from ..values.payload import LENIENT_ANNOTATIONS, payload_type, reader
from .answers import Fatal
from .context import Context


class Handler:
    def __init__(self, handle: Callable[..., Any]) -> None:
        """Raises `Fatal` or `TypeError` if the function can't be a handler."""
        self.handle = handle
        self.module = str(getattr(handle, "__module__", None))
        self._takes_context = takes_context(handle)
        self._read_payload = reader(payload_type(handle), "payload")

    def call(self, payload: str, ctx: Context) -> object:
        """Calls the function. If what it returns `is_pending`, pass that to `Workflow.run`."""
        try:
            value = self._read_payload(payload)
        except EncodingError as error:
            raise Fatal(str(error)) from None
        workflow = ctx._workflow
        try:
            with workflow.watching():
                result = self.handle(value, ctx) if self._takes_context else self.handle(value)
        except BaseException:
            workflow.raise_if_stopped()
            raise
        if not is_pending(result):
            workflow.check_return()
        return result


def is_pending(result: object) -> TypeGuard[Awaitable[Any]]:
    """Whether an async handler has returned this. The first test spares most other results the slow second one."""
    return not isinstance(result, dict) and inspect.isawaitable(result)


def encode_result(result: object, ctx: Context) -> str:
    """Withholds a result that can't be stored. Raises `Fatal` if the result shows that work is missing."""
    try:
        text = to_json(result, "result")
    except UnfinishedValue as error:
        raise Fatal(str(error)) from None
    except EncodingError as error:
        ctx._host.withhold_result(printable(f"the {error}"))
        text = "null"
    ctx._workflow.check_children()
    return text


def takes_context(handle: Callable[..., Any]) -> bool:
    """Whether `handle` takes the context after the payload. Raises Fatal if it can't be called either way."""
    # A decorator may supply further arguments, so its own signature counts.
    outer = inspect.signature(handle, follow_wrapped=False, **LENIENT_ANNOTATIONS)
    if _accepts(outer, 2):
        return not _forwards_to_one_parameter(handle, outer)
    if _accepts(outer, 1):
        return False
    raise Fatal("`handle` must take one or two arguments, as in `def handle(payload)` or `def handle(payload, ctx)`")


def _forwards_to_one_parameter(handle: Callable[..., Any], outer: inspect.Signature) -> bool:
    """Whether `handle` is a decorator's `wrapper(*args)` around a function that takes only the payload."""
    if not any(parameter.kind is parameter.VAR_POSITIONAL for parameter in outer.parameters.values()):
        return False
    inner = inspect.signature(handle, **LENIENT_ANNOTATIONS)
    return _accepts(outer, 1) and _accepts(inner, 1) and not _accepts(inner, 2)


def _accepts(signature: inspect.Signature, count: int) -> bool:
    try:
        signature.bind(*range(count))
    except TypeError:
        return False
    return True
