"""Parses JSON into an annotated type, such as that of a handler's payload.

`reader` looks at the type once, when a handler is loaded, so that an attempt doesn't have to.
"""

import dataclasses
import datetime
import decimal
import enum
import inspect
import json
import sys
import types
import typing
import uuid
from collections.abc import Callable, Mapping, Sequence
from dataclasses import MISSING
from typing import Any

from ..errors import EncodingError
from .rounding import refuse_rounding

# The maximum length of a wrong value in a message, in characters.
MAX_SHOWN = 80

PYDANTIC_PACKAGES = ("annotated_types", "pydantic", "pydantic_core")

Read = Callable[[Any], Any]

# `type X = …`, since Python 3.12.
ALIAS: Any = getattr(typing, "TypeAliasType", ())

# Since Python 3.14, `inspect.signature` evaluates all annotations unless it is told otherwise.
LENIENT_ANNOTATIONS: dict[str, Any] = {}
if sys.version_info >= (3, 14):
    import annotationlib

    LENIENT_ANNOTATIONS["annotation_format"] = annotationlib.Format.FORWARDREF


class Wrong(Exception):
    """A value doesn't match its type."""

    def __init__(self, problem: str) -> None:
        super().__init__(problem)
        self.problem = problem
        self.path = ""

    def within(self, step: str) -> "Wrong":
        self.path = step + self.path
        return self


class Readers:
    """What the readers for the parts of one type share."""

    def __init__(self) -> None:
        # The reader of each dataclass and TypedDict. The list is empty while that reader is being created.
        self.objects: dict[Any, list[Read]] = {}
        self.has_decimal = False
        self.has_pydantic = False
        # The JSON text of the payload's floats, by their `id`. A Decimal needs the digits that a float loses.
        self.float_texts: dict[int, str] = {}

    def parse_float(self, text: str) -> float:
        number = float(text)
        self.float_texts[id(number)] = text
        return number


def reader(kind: Any, subject: str) -> Callable[[str], Any]:
    """Returns a function that parses JSON text into `kind`, or raises `EncodingError`, which names `subject`.

    Raises `TypeError` if JSON can't have values of that type.
    """
    known = Readers()
    validate = pydantic_validator(kind, known) if uses_pydantic(kind) else validator(kind, known)

    def read_text(text: str) -> Any:
        try:
            payload = validate(text)
            if known.has_pydantic:
                refuse_rounding(text, payload)
            return payload
        except Wrong as wrong:
            at = f" at {wrong.path.removeprefix('.')}" if wrong.path else ""
            raise EncodingError(f"bad {subject}{at}: {wrong.problem}") from None
        except ValueError as error:
            raise EncodingError(f"bad {subject}: {error}") from None

    return read_text


def payload_type(handle: Callable[..., Any]) -> Any:
    """Evaluates only the first annotation, because the others may name what is imported under `TYPE_CHECKING`."""
    first = next(iter(inspect.signature(handle, **LENIENT_ANNOTATIONS).parameters.values()), None)
    return Any if first is None else _evaluate(first.annotation, handle)


def result_type(handle: Callable[..., Any]) -> Any:
    return _evaluate(inspect.signature(handle, **LENIENT_ANNOTATIONS).return_annotation, handle)


def _evaluate(annotation: Any, handle: Callable[..., Any]) -> Any:
    if annotation is inspect.Signature.empty:
        return Any

    def annotated(value: Any) -> None: ...

    annotated.__annotations__ = {"value": annotation}
    # Decorators that use functools.wraps keep the signature, and the module that its annotations refer to.
    namespace = getattr(inspect.unwrap(handle), "__globals__", {})
    return typing.get_type_hints(annotated, namespace, include_extras=True)["value"]


def parse(decoder: json.JSONDecoder, text: str) -> Any:
    """json.loads, without the calls that an attempt doesn't need."""
    text = text.strip()
    value, end = decoder.raw_decode(text)
    if end != len(text):
        raise json.JSONDecodeError("Extra data", text, end)
    return value


def validator(kind: Any, known: Readers) -> Callable[[str], Any]:
    """A function that turns JSON text into a value of this type, or raises Wrong."""
    read = _reader(kind, known)
    decoder = json.JSONDecoder(parse_float=known.parse_float if known.has_decimal else None)
    return lambda text: read(parse(decoder, text))


def _reader(kind: Any, known: Readers) -> Read:
    """A function that turns a value of json.loads into a value of this type, or raises Wrong."""
    if kind is Any or kind is object:
        return lambda value: value
    if uses_pydantic(kind):
        validate = pydantic_validator(kind, known)
        return lambda value: validate(json.dumps(value))
    if kind is None or kind is type(None):
        return _exactly(type(None), "null")
    if isinstance(kind, typing.NewType):
        return _reader(kind.__supertype__, known)
    if isinstance(kind, ALIAS):
        return _reader(kind.__value__, known)
    origin, args = typing.get_origin(kind), typing.get_args(kind)
    if origin in (typing.Annotated, typing.Required, typing.NotRequired, typing.Final):
        return _reader(args[0], known)
    if origin in (typing.Union, types.UnionType):
        return _union([_reader(arg, known) for arg in args], name(kind))
    if origin is typing.Literal:
        return _literal(args)
    if origin in (list, Sequence) or kind is list:
        return _list(_reader(args[0], known) if args else _reader(Any, known), lambda items: items)
    if origin in (set, frozenset):
        return _list(_reader(args[0], known), origin)
    if origin is tuple:
        if len(args) == 2 and args[1] is Ellipsis:
            return _list(_reader(args[0], known), tuple)
        return _tuple([_reader(arg, known) for arg in args])
    if origin in (dict, Mapping) or kind is dict:
        return _dict(*(_reader(arg, known) for arg in args or (str, Any)))
    if isinstance(kind, type):
        if dataclasses.is_dataclass(kind) or typing.is_typeddict(kind):
            return _object(kind, known)
        if issubclass(kind, enum.Enum):
            return _enum(kind)
        if kind is decimal.Decimal:
            known.has_decimal = True
            return _decimal(known.float_texts)
        if kind in PLAIN:
            return PLAIN[kind]
    raise TypeError(f"a payload can't have values of type {name(kind)}")


def uses_pydantic(kind: Any) -> bool:
    """Whether a type contains a pydantic model, or a constraint such as `Annotated[int, Field(gt=0)]`."""
    owner = kind if isinstance(kind, type) else type(kind)
    if hasattr(kind, "__pydantic_validator__") or owner.__module__.partition(".")[0] in PYDANTIC_PACKAGES:
        return True
    # As in `count: int = Field(gt=0)`.
    defaults = [field.default for field in dataclasses.fields(kind)] if dataclasses.is_dataclass(kind) else []
    return any(uses_pydantic(each) for each in (*typing.get_args(kind), *defaults))


def pydantic_validator(kind: Any, known: Readers) -> Callable[[str], Any]:
    """A function that turns JSON text into a value of this type, or raises Wrong with the first mistake."""
    import pydantic

    adapter = pydantic.TypeAdapter(kind)
    known.has_pydantic = True

    def validate(text: str) -> Any:
        try:
            return adapter.validate_json(text)
        except pydantic.ValidationError as error:
            first, *others = error.errors()
            problem = first["msg"] + (f" (and {len(others)} more)" if others else "")
            path = "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in first["loc"])
            raise Wrong(problem).within(path) from None

    return validate


def name(kind: Any) -> str:
    """A type as it is written in Python."""
    origin, args = typing.get_origin(kind), typing.get_args(kind)
    if kind is None or kind is type(None):
        return "None"
    if kind is Ellipsis:
        return "..."
    if origin in (typing.Union, types.UnionType):
        return " | ".join(name(arg) for arg in args)
    if origin is typing.Literal:
        return f"Literal[{', '.join(map(repr, args))}]"
    if args:
        return f"{name(origin)}[{', '.join(name(arg) for arg in args)}]"
    return getattr(kind, "__qualname__", str(kind))


def expected(what: str, value: Any) -> Wrong:
    text = json.dumps(value, ensure_ascii=False)
    shown = text if len(text) <= MAX_SHOWN else text[:MAX_SHOWN] + "…"
    return Wrong(f"expected {what}, got {shown}")


def _exactly(kind: type, what: str) -> Read:
    def read(value: Any) -> Any:
        if type(value) is not kind:
            raise expected(what, value)
        return value

    return read


def _float(value: Any) -> float:
    if type(value) is float:
        return value
    if type(value) is int:
        try:
            return float(value)
        except OverflowError:
            pass
    raise expected("float", value)


def _from_text(parse: Callable[[str], Any], what: str) -> Read:
    def read(value: Any) -> Any:
        if type(value) is str:
            try:
                return parse(value)
            except (ValueError, ArithmeticError):
                pass
        raise expected(what, value)

    return read


def _decimal(float_texts: dict[int, str]) -> Read:
    """Of a number or text, because JSON has no decimals."""

    def read(value: Any) -> decimal.Decimal:
        if type(value) in (int, float, str):
            text = float_texts.get(id(value), value) if type(value) is float else value
            try:
                number = decimal.Decimal(text)
            except ArithmeticError:
                pass
            else:
                if number.is_finite():
                    return number
        raise expected("Decimal", value)

    return read


PLAIN: dict[type, Read] = {
    bool: _exactly(bool, "bool"),
    int: _exactly(int, "int"),
    str: _exactly(str, "str"),
    float: _float,
    datetime.datetime: _from_text(datetime.datetime.fromisoformat, "a datetime as in RFC 3339"),
    datetime.date: _from_text(datetime.date.fromisoformat, 'a date, such as "2026-12-31"'),
    datetime.time: _from_text(datetime.time.fromisoformat, 'a time, such as "18:30:00"'),
    uuid.UUID: _from_text(uuid.UUID, "a UUID"),
}


def _union(reads: list[Read], what: str) -> Read:
    def read(value: Any) -> Any:
        deepest: Wrong | None = None
        for alternative in best_first(reads, value):
            try:
                return alternative(value)
            except Wrong as wrong:
                if wrong.path and (deepest is None or len(wrong.path) > len(deepest.path)):
                    deepest = wrong
        # An alternative that matched down to some field is the one that was meant.
        raise deepest or expected(what, value)

    # A float of `float | int` is as good as an int, so that the exact type goes first.
    reads.sort(key=lambda read: read is _float)
    return read


def best_first(reads: list[Read], value: Any) -> list[Read]:
    """Prefers the dataclass or TypedDict that would ignore the fewest members of an object."""
    if type(value) is not dict:
        return reads
    return sorted(reads, key=lambda read: len(value.keys() - getattr(read, "field_names", value.keys())))


def _literal(values: tuple[Any, ...]) -> Read:
    what = " or ".join(json.dumps(getattr(value, "value", value)) for value in values)

    def read(value: Any) -> Any:
        for literal in values:
            plain = literal.value if isinstance(literal, enum.Enum) else literal
            if plain == value and type(plain) is type(value):
                return literal
        raise expected(what, value)

    return read


def _enum(kind: type[enum.Enum]) -> Read:
    return _literal(tuple(kind))


def _list(item: Read, build: Callable[[list[Any]], Any]) -> Read:
    def read(value: Any) -> Any:
        if type(value) is not list:
            raise expected("a list", value)
        items: list[Any] = []
        try:
            for each in value:
                items.append(item(each))
        except Wrong as wrong:
            raise wrong.within(f"[{len(items)}]")
        return build(items)

    return read


def _tuple(reads: list[Read]) -> Read:
    def read(value: Any) -> Any:
        if type(value) is not list or len(value) != len(reads):
            raise expected(f"a list of {len(reads)}", value)
        items: list[Any] = []
        try:
            for item, each in zip(reads, value):
                items.append(item(each))
        except Wrong as wrong:
            raise wrong.within(f"[{len(items)}]")
        return tuple(items)

    return read


def _dict(key: Read, item: Read) -> Read:
    def read(value: Any) -> Any:
        if type(value) is not dict:
            raise expected("an object", value)
        items: dict[Any, Any] = {}
        for name, each in value.items():
            try:
                converted = _key(key, name)
                if converted in items:
                    raise Wrong("an earlier member has the same key")
                items[converted] = item(each)
            except Wrong as wrong:
                raise wrong.within(f"[{json.dumps(name)}]")
        return items

    return read


def _key(read: Read, name: str) -> Any:
    """JSON's keys are strings, so `json.dumps` writes the key 1 as "1"."""
    try:
        return read(name)
    except Wrong as wrong:
        try:
            return read(json.loads(name))
        except (ValueError, Wrong):
            raise wrong from None


def _object(kind: Any, known: Readers) -> Read:
    """Of a dataclass or a TypedDict. Members that aren't fields are ignored."""
    if kind in known.objects:
        # The type contains itself: its reader is there once the payload is read.
        return lambda value: known.objects[kind][0](value)
    known.objects[kind] = []

    hints = typing.get_type_hints(kind, include_extras=True)
    if typing.is_typeddict(kind):
        required = {key for key, hint in hints.items() if is_required(hint, default=key in kind.__required_keys__)}
        names = list(hints)
    else:
        if any(isinstance(hint, dataclasses.InitVar) for hint in hints.values()):
            raise TypeError(f"{kind.__qualname__}: a payload can't have an InitVar")
        fields = [field for field in dataclasses.fields(kind) if field.init]
        required = {field.name for field in fields if field.default is MISSING and field.default_factory is MISSING}
        names = [field.name for field in fields]
    members = []
    for field_name in names:
        try:
            members.append(
                (field_name, _reader(hints[field_name], known), field_name in required, name(hints[field_name]))
            )
        except TypeError as error:
            raise TypeError(f"{kind.__qualname__}.{field_name}: {error}") from None

    def read(value: Any) -> Any:
        if type(value) is not dict:
            raise expected("an object", value)
        found = {}
        for field, read_field, is_needed, what in members:
            if field in value:
                try:
                    found[field] = read_field(value[field])
                except Wrong as wrong:
                    raise wrong.within(f".{field}")
            elif is_needed:
                raise Wrong(f"expected {what}, but it is missing").within(f".{field}")
        try:
            return kind(**found)
        except ValueError as error:
            # Raised by `__post_init__`.
            raise Wrong(str(error)) from None

    setattr(read, "field_names", set(names))
    known.objects[kind].append(read)
    return read


def is_required(hint: Any, default: bool) -> bool:
    """A TypedDict doesn't see `Required` or `NotRequired` in an annotation that is a string."""
    origin = typing.get_origin(hint)
    if origin is typing.Annotated:
        return is_required(typing.get_args(hint)[0], default)
    return origin is typing.Required or (default and origin is not typing.NotRequired)
