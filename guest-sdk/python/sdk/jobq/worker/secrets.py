"""Finds and redacts a worker's secrets. This prevents accidents, but a handler that encodes a secret still leaks it."""

from collections.abc import Callable, Mapping

from . import spellings


class Secrets:
    def __init__(self, values: Mapping[str, str]) -> None:
        """Takes the values by name."""
        self._whole = _longest_first(values, spellings.of_whole)
        self._to_refuse = _longest_first(values, spellings.to_refuse)
        self._to_redact = _longest_first(values, spellings.to_redact)

    def __bool__(self) -> bool:
        return bool(self._to_redact)

    def found_in(self, text: str) -> str | None:
        """Returns the name of a secret if `text` contains it or one of its lines."""
        return next((name for spelling, name in self._to_refuse if spelling in text), None)

    def whole_in(self, text: str) -> str | None:
        """Returns the name of a secret that `text` contains as a whole."""
        return next((name for spelling, name in self._whole if spelling in text), None)

    def redact(self, text: str, is_truncated: bool = False) -> str:
        """Replaces each secret with `[secret NAME]`. A truncated text also loses what may be the start of one."""
        # A name may contain another secret, so the names are inserted last.
        found: list[tuple[int, int, str]] = []
        for spelling, name in self._to_redact:
            start = text.find(spelling)
            while start != -1:
                found.append((start, start + len(spelling), name))
                start = text.find(spelling, start + len(spelling))
            text = text.replace(spelling, "\0" * len(spelling))
        if is_truncated:
            text = text[: min((_start_of_prefix(spelling, text) for spelling, _ in self._to_redact), default=None)]

        parts: list[str] = []
        position = 0
        for start, end, name in sorted(found):
            parts += [text[position:start], f"[secret {name}]"]
            position = end
        return "".join([*parts, text[position:]])


def _longest_first(values: Mapping[str, str], spell: Callable[[str], set[str]]) -> list[tuple[str, str]]:
    """Returns each spelling with the name of its secret."""
    pairs = [(spelling, name) for name in sorted(values) for spelling in sorted(spell(values[name]))]
    return sorted(pairs, key=lambda pair: -spellings.size_of(pair[0]))


def _start_of_prefix(spelling: str, text: str) -> int:
    """Returns where the longest prefix of `spelling` that `text` ends with starts, or else the length of `text`."""
    start = text.find(spelling[0], max(0, len(text) - len(spelling)))
    while start != -1 and not spelling.startswith(text[start:]):
        start = text.find(spelling[0], start + 1)
    return len(text) if start == -1 else start
