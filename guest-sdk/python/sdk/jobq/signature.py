"""Which arguments a handler is called with."""

import inspect
from collections.abc import Callable
from typing import Any

from .answers import Fatal
from .payload import LENIENT_ANNOTATIONS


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
