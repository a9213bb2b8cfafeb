"""Turns a snapshot back into an exception. A value that wasn't stored raises when it is used, instead of being None.

The Python client links to this file, so it also runs in workers.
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

from .snapshot import MAX_TEXT, StandIn, text_of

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

# Python looks these up in a value's class. Without them, it would compare by identity, or not name the value.
_OPERATORS = "add sub mul truediv floordiv mod pow and or xor".split()
_SPECIAL_METHODS = [
    *"eq ne lt le gt ge hash len iter contains call int float index bytes fspath neg abs round".split(),
    *_OPERATORS,
    *(f"r{operator}" for operator in _OPERATORS),
]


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
        try:
            return _FROM_ITEMS[kind](list(entries.values()))
        except LookupError:
            # A set can't hold a member that wasn't fully stored.
            return _NotStored(path)
    if kind == "dict":
        return entries
    if kind == "headers":
        return _Headers(entries)
    if kind == "enum":
        return _enum_member(snapshot, path)
    if kind == "error":
        return _error(snapshot, entries, path)
    if kind == "object":
        return _PartlyStored(path, snapshot, entries)
    return _NotStored(path)


class _Unusable(StandIn):
    """Raises on every use that a subclass doesn't allow."""

    __slots__ = ("_path",)
    _path: str

    def _refuse(self, *_: object, **__: object) -> NoReturn:
        raise _not_stored(self._path)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        raise _not_stored(f"{self._path}.{name}")

    def __format__(self, specification: str) -> str:
        return self._refuse() if specification else str(self)

    def __deepcopy__(self, _: object) -> Any:
        return rebuild(self._snapshot, self._path)


for _name in _SPECIAL_METHODS:
    setattr(_Unusable, f"__{_name}__", _Unusable._refuse)


class _NotStored(_Unusable):
    """Stands for a value of which nothing was stored. Only `repr` works, so that its exception can be printed."""

    __slots__ = ()

    __bool__ = __getitem__ = __str__ = _Unusable._refuse

    # `isinstance` and `match` read this before they answer no.
    __class__: Any = property(_Unusable._refuse)

    def __init__(self, path: str) -> None:
        self._path = path
        self._snapshot = {}

    def __repr__(self) -> str:
        return f"<{self._path} not stored>"


class _PartlyStored(_Unusable):
    """Has the truth value and the stored attributes or text of an object."""

    def __init__(self, path: str, snapshot: dict[str, Any], attributes: dict[str, Any]) -> None:
        self._path = path
        self._snapshot = snapshot
        vars(self).update(attributes)

    def __getattr__(self, name: str) -> Any:
        # A body that was cut would look like invalid JSON.
        if name == "json" and "status_code" in vars(self) and len(self.text) < MAX_TEXT:
            return lambda: json.loads(self.text)
        return super().__getattr__(name)

    def __getitem__(self, key: Any) -> Any:
        if key not in vars(self):
            raise _not_stored(f"{self._path}[{key!r}]")
        return vars(self)[key]

    def __bool__(self) -> bool:
        return bool(self._snapshot["is_true"])

    def __str__(self) -> str:
        if self._snapshot["text"] is not None:
            return str(self._snapshot["text"])
        # If the class has no `__str__`, the original's text was only a description too.
        return self._refuse() if self._snapshot.get("has_text") or not vars(self) else repr(self)

    def __repr__(self) -> str:
        return f"<{self._path} {self._snapshot['text'] or vars(self) or 'not stored'}>"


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
    return _NotStored(path)


def _error(snapshot: dict[str, Any], fields: dict[str, Any], path: str) -> BaseException:
    """Creates an instance of the error's class or, failing that, of a namesake of it that extends its nearest base."""
    _make_printable(fields, path)
    known = {(each.__module__, each.__qualname__): each for each in _subclasses(BaseException)}
    module, name = snapshot["classes"][0]
    bases = [known[base] for base in map(tuple, snapshot["classes"]) if base in known]
    for base in [*bases, Exception]:
        with suppress(Exception):
            if "__pydantic__" in fields and hasattr(base, "from_exception_data"):
                return _validation_error(base, snapshot, fields["__pydantic__"], path)
            with suppress(AttributeError):
                error = _instance(base, fields)
                if (base.__module__, base.__qualname__) == (module, name) and text_of(error) == snapshot["text"]:
                    return error
            return _instance(_namesake(base, snapshot, fields), fields)
    return Exception(snapshot["text"])


def _make_printable(fields: dict[str, Any], path: str) -> None:
    """Replaces the stand-ins in the fields that Python itself reads, or that have a fixed type."""
    if isinstance(fields["args"], _NotStored):
        fields["args"] = (fields["args"],)
    if isinstance(fields.get("__cause__"), _NotStored):
        fields["__cause__"] = _not_stored(f"{path}.__cause__")
    if "__notes__" in fields:
        notes = fields["__notes__"] if type(fields["__notes__"]) is list else [fields["__notes__"]]
        fields["__notes__"] = [note if type(note) is str else repr(note) for note in notes]


def _namesake(base: type[BaseException], snapshot: dict[str, Any], fields: dict[str, Any]) -> type[BaseException]:
    """Returns a subclass of `base` with the stored name and message, in which every stored attribute can be set."""
    module, name = snapshot["classes"][0]
    members: dict[str, Any] = {field: None for field in fields if field != "args" and not field.startswith("__")}
    members.update(__module__=module, __qualname__=name, __str__=lambda _: snapshot["text"], _is_rebuilt=True)
    return type(name.rpartition(".")[2], (base,), members)


def _instance(kind: type[BaseException], fields: dict[str, Any]) -> BaseException:
    """Creates an exception without calling its own `__init__`, whose parameters are unknown."""
    built_in: Any = next(base for base in kind.__mro__ if base.__module__ == "builtins" and base is not object)
    args = fields["args"]
    error: BaseException
    try:
        error = built_in.__new__(kind, *args)
    except TypeError:
        # A class that is written in C can only be created by itself.
        error = kind.__new__(kind, *args)
    with suppress(Exception):
        built_in.__init__(error, *args)
    for name, value in fields.items():
        if name != "args":
            object.__setattr__(error, name, value)
    return error


def _validation_error(kind: Any, snapshot: dict[str, Any], state: Any, path: str) -> BaseException:
    """pydantic's `ValidationError` can be created only from a title and a list of errors."""
    with suppress(LookupError, TypeError):
        return _validation_error_of(kind, *state)

    def refuse(*_: object, **__: object) -> NoReturn:
        raise _not_stored(f"{path}.errors()")

    namesake: Any = _namesake(kind, snapshot, {})
    namesake.errors = namesake.error_count = namesake.json = refuse
    namesake.__repr__ = namesake.__str__
    return _validation_error_of(namesake, kind.__name__, [])


def _validation_error_of(kind: Any, title: str, errors: list[Any]) -> BaseException:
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
