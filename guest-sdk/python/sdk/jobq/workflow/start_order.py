"""Makes `asyncio.as_completed` start its coroutines in the order in which they are given.

By default, it orders them by their addresses, which differ between attempts. Behind a semaphore, a replay would then
reach different steps from the recorded ones.
"""

import asyncio
import functools
import inspect
import sys
from types import ModuleType
from typing import Any

from .activity import current_activity


def start_in_order() -> None:
    """Wraps `as_completed` once, including in the modules that have already imported it."""
    original = asyncio.as_completed
    if hasattr(original, "__wrapped__"):
        return

    @functools.wraps(original)
    def as_completed(fs: Any, **options: Any) -> Any:
        # A single future is iterable too, but the original refuses it.
        if current_activity.get() is not None and not inspect.isawaitable(fs):
            fs = [asyncio.ensure_future(each) for each in dict.fromkeys(fs)]
        return original(fs, **options)

    # Reading an attribute of any other type of module could load it.
    namespaces = [vars(module) for module in list(sys.modules.values()) if type(module) is ModuleType]
    for namespace in namespaces:
        for name, value in list(namespace.items()):
            if value is original:
                namespace[name] = as_completed
