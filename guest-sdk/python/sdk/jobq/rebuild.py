"""Turns a snapshot back into an exception. A value that wasn't stored raises when it is used, instead of being None.

The sandbox's SDK and the Python client have identical copies of this file.
"""

import json
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from datetime import date, datetime
from decimal import Decimal
from enum import Enum
from typing import Any, NoReturn, TypeVar
from uuid import UUID

from .snapshot import text_of

T = TypeVar("T")

_FROM_TEXT: dict[str, Callable[[str], Any]] = {
    "bytes": lambda text: text.encode("latin-1"),
    "date": date.fromisoformat,
    "datetime": datetime.fromisoformat,
    "Decimal": Decimal,
    "float": float,
    "UUID": UUID,
}

_FROM_ITEMS: dict[str, Callable[[list[Any]], Any]] = {"list": list, "set": set, "tuple": tuple}


def rebuild(snapshot: Any, path: str) -> Any:
    """`path` names the value in an error message."""
    if not isinstance(snapshot, dict):
        return snapshot
    kind = snapshot.get("kind")
    items = snapshot.get("items", [])
    keys = snapshot.get("keys", range(len(items)))
    entries = {key: rebuild(item, f"{path}.{key}") for key, item in zip(keys, items, strict=True)}
    if kind in _FROM_TEXT:
        return _FROM_TEXT[kind](snapshot["text"])
    if kind in _FROM_ITEMS:
        return _FROM_ITEMS[kind](list(entries.values()))
    if kind == "dict":
        return entries
    if kind == "headers":
        return _Headers(entries)
    if kind == "enum":
        return _enum_member(snapshot, path)
    if kind == "error":
        return _error(snapshot, entries)
    return _NotFullyStored(path, entries, snapshot.get("is_true", True), snapshot.get("text"))


class _NotFullyStored:
    """Has the stored attributes of an object, if any. Every other use raises."""

    def __init__(self, path: str, attributes: dict[str, Any], is_true: bool = True, text: str | None = None) -> None:
        self._path = path
        self._is_true = is_true
        self._text = text
        self._attributes = attributes
        vars(self).update(attributes)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        if name == "json" and "status_code" in self._attributes:
            return lambda: json.loads(self.text)
        raise _not_stored(f"{self._path}.{name}")

    def __getitem__(self, key: Any) -> Any:
        if key not in self._attributes:
            raise _not_stored(f"{self._path}[{key!r}]")
        return self._attributes[key]

    def __iter__(self) -> NoReturn:
        raise _not_stored(self._path)

    def __bool__(self) -> bool:
        return self._is_true

    def __str__(self) -> str:
        if self._text is None and not self._attributes:
            raise _not_stored(self._path)
        return self._text or repr(self)

    def __repr__(self) -> str:
        return f"<{self._path} {self._text or self._attributes or 'not stored'}>"


class _Headers(Mapping[str, Any]):
    def __init__(self, entries: dict[str, Any]) -> None:
        self._entries = entries
        self._by_lower_case = {str(name).lower(): value for name, value in entries.items()}

    def __getitem__(self, name: str) -> Any:
        return self._by_lower_case[str(name).lower()]

    def __iter__(self) -> Iterator[str]:
        return iter(self._entries)

    def __len__(self) -> int:
        return len(self._entries)


def _not_stored(path: str) -> LookupError:
    return LookupError(
        f"`{path}` wasn't stored with the failure of its step, because it is large, secret or part of a live object; "
        "catch the error inside the step, and return what you need from it"
    )


def _enum_member(snapshot: dict[str, Any], path: str) -> Any:
    for each in _subclasses(Enum):
        if [each.__module__, each.__qualname__] == snapshot["class"] and snapshot["text"] in each.__members__:
            return each[snapshot["text"]]
    return _NotFullyStored(path, {})


def _error(snapshot: dict[str, Any], fields: dict[str, Any]) -> BaseException:
    """Creates an instance of the error's class or, failing that, of a namesake of it that extends its nearest base."""
    known = {(each.__module__, each.__qualname__): each for each in _subclasses(BaseException)}
    module, name = snapshot["classes"][0]
    bases = [known[base] for base in map(tuple, snapshot["classes"]) if base in known]
    for base in [*bases, Exception]:
        with suppress(Exception):
            if "__pydantic__" in fields and hasattr(base, "from_exception_data"):
                return _validation_error(base, *fields["__pydantic__"])
            with suppress(AttributeError):
                error = _instance(base, fields)
                if (base.__module__, base.__qualname__) == (module, name) and text_of(error) == snapshot["text"]:
                    return error
            return _instance(_namesake(base, snapshot, fields), fields)
    return Exception(snapshot["text"])


def _namesake(base: type[BaseException], snapshot: dict[str, Any], fields: dict[str, Any]) -> type[BaseException]:
    """Returns a subclass of `base` with the stored name and message, in which every stored attribute can be set."""
    module, name = snapshot["classes"][0]
    members: dict[str, Any] = {field: None for field in fields if field != "args" and not field.startswith("__")}
    members.update(__module__=module, __qualname__=name, __str__=lambda _: snapshot["text"], _is_rebuilt=True)
    return type(name.rpartition(".")[2], (base,), members)


def _instance(kind: type[BaseException], fields: dict[str, Any]) -> BaseException:
    """Creates an exception without calling its own `__init__`, whose parameters are unknown."""
    built_in: Any = next(base for base in kind.__mro__ if base.__module__ == "builtins" and base is not object)
    args = fields["args"] if isinstance(fields["args"], tuple) else ()
    error: BaseException
    try:
        error = built_in.__new__(kind, *args)
    except TypeError:
        # A class that is written in C can only be created by itself.
        error = kind.__new__(kind, *args)
    with suppress(Exception):
        built_in.__init__(error, *args)
    for name, value in fields.items():
        is_usable = name != "args" and (name != "__cause__" or isinstance(value, BaseException))
        if is_usable:
            object.__setattr__(error, name, value)
    return error


def _validation_error(kind: Any, title: str, errors: Any) -> BaseException:
    """pydantic's `ValidationError` can be created only from a list of errors."""
    if not isinstance(errors, list) or not all(isinstance(error, dict) for error in errors):
        errors = [{"type": "not_stored", "msg": "The errors were too large to be stored", "loc": (), "input": None}]
    create: Callable[[str, list[Any]], BaseException] = kind.from_exception_data
    try:
        return create(title, errors)
    except (KeyError, TypeError):
        custom = sys.modules["pydantic_core"].PydanticCustomError
        return create(title, [{**error, "type": custom(error["type"], error["msg"])} for error in errors])


def _subclasses(base: type[T]) -> Iterator[type[T]]:
    if "_is_rebuilt" not in vars(base):
        yield base
    for subclass in base.__subclasses__():
        yield from _subclasses(subclass)
