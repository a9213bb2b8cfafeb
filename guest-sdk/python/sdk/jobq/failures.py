"""The errors of failed steps: how they are stored, how a later attempt rebuilds them, and which one ends an attempt.

The sandbox's SDK and the Python client have identical copies of this file.
"""

import json
import math
from collections.abc import Container, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from decimal import Decimal
from enum import Enum
from itertools import islice
from types import SimpleNamespace
from typing import Any, TypeVar

T = TypeVar("T")

# The host drops details of more than this many bytes.
MAX_DETAILS = 8 << 10

# The most characters of a text.
MAX_TEXT = 1000

# The most attributes or items that are kept of one object.
MAX_ENTRIES = 30

# A chain of causes may contain itself.
MAX_CAUSES = 20


@dataclass
class StepFailure:
    """A failure as the host stores it."""

    message: str
    details: str
    # The step or wait with which the handler went on, if an earlier attempt has moved past the failure.
    caught_by: str | None = None


@dataclass
class FailedStep:
    name: str
    error: BaseException
    is_nested: bool
    caught_by: str | None = None

    def was_left_differently(self, reached: Container[str]) -> bool:
        """Whether the handler hasn't reached the step or wait with which it went on in an earlier attempt."""
        # A timer can be the first thing after a failure, and its name isn't the handler's.
        return self.caught_by is not None and self.caught_by not in reached and not self.caught_by.startswith("timer:")

    def not_caught_again(self) -> str:
        """Explains why the step isn't retried: that could repeat what the handler has done instead."""
        return (
            f"step `{self.name}` failed in an earlier attempt and the handler went on to `{self.caught_by}`, but this "
            "time it didn't; a replayed error keeps only its class, message and plain attributes, so test those, or "
            f"return the outcome from the step; `jobq retry ID --from {self.name}` runs the step again"
        )


class Failures:
    """The steps that have failed in one attempt."""

    def __init__(self) -> None:
        self.steps: list[FailedStep] = []
        # The replayed failure that is the handler's latest outcome.
        self._latest: FailedStep | None = None

    def add(self, name: str, error: BaseException, is_nested: bool) -> StepFailure:
        """Records that a step has just failed, and returns what to store."""
        self.steps.append(FailedStep(name, error, is_nested))
        self.move_on()
        stored = (json.dumps(_simplify(error, depth)) for depth in (4, 2, 1))
        details = next((text for text in stored if len(text) <= MAX_DETAILS), "")
        message = f"{type(error).__qualname__}: {_text_of(error)}".removesuffix(": ")
        return StepFailure(message.encode(errors="replace").decode(), details)

    def replay(self, name: str, failure: StepFailure, is_nested: bool) -> BaseException:
        """Records that a step has failed in an earlier attempt, and returns its error."""
        error = _rebuild(json.loads(failure.details)) if failure.details else Exception(failure.message)
        self.steps.append(FailedStep(name, error, is_nested, failure.caught_by))
        self._latest = None if is_nested else self.steps[-1]
        return error

    def move_on(self) -> None:
        """Records that the handler has got another outcome, or is repeating a step."""
        self._latest = None

    def handled_differently(self, reached: Container[str]) -> FailedStep | None:
        """Returns the step whose failure the handler has just got again, unless it has gone on as it did before."""
        if self._latest is not None and self._latest.was_left_differently(reached):
            return self._latest
        return None

    def behind(self, error: BaseException, depth: int = 0, is_inside_step: bool = False) -> list[FailedStep]:
        """Returns the steps that `error` is the failure of: itself, in a group, or as the cause of `raise … from`.

        A step's own cause isn't included unless it ran inside another step, because the handler has moved past it.
        """
        own = [step for step in self.steps if step.error is error]
        found = [step for step in own if step.is_nested or (not is_inside_step and step is own[-1])]
        causes = [*members_of(error), *([] if error.__cause__ is None else [error.__cause__])]
        for cause in causes if depth < MAX_CAUSES else []:
            found += self.behind(cause, depth + 1, is_inside_step or bool(own))
        return found


def members_of(error: BaseException) -> Sequence[BaseException]:
    """Returns the exceptions of a group. Python 3.10 has groups only as a package, so this goes by the class's name."""
    is_group = any(base.__name__ == "BaseExceptionGroup" for base in type(error).__mro__)
    return getattr(error, "exceptions", ()) if is_group else ()


def leaves_of(error: BaseException) -> Iterator[BaseException]:
    """Yields `error` or, if it is a group, the exceptions in it and in the groups that it contains."""
    if not (members := members_of(error)):
        yield error
    for member in members:
        yield from leaves_of(member)


def _text_of(error: BaseException) -> str:
    try:
        return str(error)[:MAX_TEXT]
    except Exception:
        return ""


def _simplify(error: BaseException, depth: int) -> dict[str, Any]:
    classes = [base for base in type(error).__mro__ if issubclass(base, BaseException)]
    members = members_of(error)[:MAX_ENTRIES]
    is_deep = depth > 1
    return {
        "classes": [[base.__module__, base.__qualname__] for base in classes],
        "text": _text_of(error),
        "args": [_plain(arg, depth - 1) for arg in error.args[:MAX_ENTRIES]],
        "fields": _plain_entries(vars(error), depth - 1),
        "members": [_simplify(member, max(depth - 1, 1)) for member in members],
        "cause": _simplify(error.__cause__, depth - 1) if is_deep and error.__cause__ is not None else None,
    }


def _plain(value: Any, depth: int) -> Any:
    """Returns as much of `value` as JSON can hold, down to `depth` levels."""
    if isinstance(value, Enum):
        return {"enum": [type(value).__module__, type(value).__qualname__, value.name]}
    if isinstance(value, Decimal):
        return {"decimal": str(value)}
    if isinstance(value, str):
        return value[:MAX_TEXT]
    if value is None or isinstance(value, int) or (isinstance(value, float) and math.isfinite(value)):
        return value
    if depth == 0:
        return None
    if isinstance(value, (list, tuple)):
        return [_plain(item, depth - 1) for item in value[:MAX_ENTRIES]]
    if isinstance(value, dict):
        return {"dict": _plain_entries(value, depth - 1)}
    if attributes := {name: each for name, each in getattr(value, "__dict__", {}).items() if name[:1] != "_"}:
        return {"object": _plain_entries(attributes, min(depth - 1, 1))}
    return None


def _plain_entries(entries: dict[Any, Any], depth: int) -> dict[str, Any]:
    return {str(key): _plain(value, depth) for key, value in islice(entries.items(), MAX_ENTRIES)}


def _restore(value: Any) -> Any:
    if isinstance(value, list):
        return [_restore(item) for item in value]
    if not isinstance(value, dict):
        return value
    [(kind, entries)] = value.items()
    if kind == "enum":
        return _enum_member(*entries)
    if kind == "decimal":
        return Decimal(entries)
    restored = {key: _restore(each) for key, each in entries.items()}
    return restored if kind == "dict" else SimpleNamespace(**restored)


def _enum_member(module: str, class_name: str, name: str) -> Enum | None:
    for each in _subclasses(Enum):
        if (each.__module__, each.__qualname__) == (module, class_name):
            return each.__members__.get(name)
    return None


def _rebuild(stored: dict[str, Any]) -> BaseException:
    """Creates an instance of the error's class or, failing that, of a namesake of it that extends its nearest base."""
    known = {(each.__module__, each.__qualname__): each for each in _subclasses(BaseException)}
    module, name = stored["classes"][0]
    bases = [known[base] for base in map(tuple, stored["classes"]) if base in known]
    for base in [*bases, Exception]:
        with suppress(Exception):
            error = _instance(base, stored)
            if (base.__module__, base.__qualname__) != (module, name) or _text_of(error) != stored["text"]:
                members = {"__module__": module, "__qualname__": name, "__str__": lambda _: stored["text"]}
                error = _instance(type(name.rpartition(".")[2], (base,), {**members, "_is_rebuilt": True}), stored)
            if stored["cause"] is not None:
                error.__cause__ = _rebuild(stored["cause"])
            return error
    return Exception(stored["text"])


def _subclasses(base: type[T]) -> Iterator[type[T]]:
    if "_is_rebuilt" not in vars(base):
        yield base
    for subclass in base.__subclasses__():
        yield from _subclasses(subclass)


def _instance(kind: type[BaseException], stored: dict[str, Any]) -> BaseException:
    """Creates an exception without calling its own `__init__`, whose parameters are unknown."""
    built_in: Any = next(base for base in kind.__mro__ if base.__module__ == "builtins" and base is not object)
    args = [_restore(arg) for arg in stored["args"]]
    if stored["members"]:
        args = [args[0], [_rebuild(member) for member in stored["members"]]]
    error: BaseException = built_in.__new__(kind, *args)
    with suppress(Exception):
        built_in.__init__(error, *args)
    vars(error).update({name: _restore(value) for name, value in stored["fields"].items()})
    return error
