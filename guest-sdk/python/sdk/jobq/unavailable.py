"""What stands for the clients and the worker in the sandbox, so that a handler can import a module that creates one."""

from collections.abc import Callable
from typing import NoReturn

from .handler.answers import Fatal


class _Unavailable:
    _remedy = "to add a job, call `ctx.enqueue`"

    def __init__(self, *args: object, **options: object) -> None:
        pass

    def __getattr__(self, name: str) -> Callable[..., NoReturn]:
        if name.startswith("_"):
            raise AttributeError(name)

        def refuse(*args: object, **options: object) -> NoReturn:
            raise Fatal(f"`{type(self).__name__}.{name}` is not available in the sandbox: {self._remedy}")

        return refuse


class Client(_Unavailable):
    pass


class AsyncClient(_Unavailable):
    pass


class Worker(_Unavailable):
    _remedy = "start workers in a module that handlers don't import"
