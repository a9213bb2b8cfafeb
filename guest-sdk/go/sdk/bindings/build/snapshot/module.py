"""Reads and writes the sections of a core WebAssembly module."""

import io
from typing import NamedTuple

# Section ids.
IMPORTS, FUNCTIONS, MEMORIES, GLOBALS, EXPORTS, CODE, DATA, DATA_COUNT = 2, 3, 5, 6, 7, 10, 11, 12
# The kind of an export.
GLOBAL = 3


class Export(NamedTuple):
    kind: int
    index: int


class Module:
    def __init__(self, wasm: bytes) -> None:
        stream = io.BytesIO(wasm)
        self._header = stream.read(8)
        self._sections = []
        while id := stream.read(1):
            self._sections.append((id[0], stream.read(read_unsigned(stream))))

    def encode(self) -> bytes:
        return self._header + b"".join(bytes([id]) + sized(content) for id, content in self._sections)

    def entries(self, id: int) -> tuple:
        """Returns the number of entries in a section, and a stream of them."""
        stream = io.BytesIO(self._sections[self._position(id)][1])
        return read_unsigned(stream), stream

    def replace(self, id: int, entries: list) -> None:
        self._sections[self._position(id)] = (id, unsigned(len(entries)) + b"".join(entries))

    def append(self, id: int, entry: bytes) -> None:
        count, stream = self.entries(id)
        self._sections[self._position(id)] = (id, unsigned(count + 1) + stream.read() + entry)

    def insert(self, id: int, content: bytes, before: int) -> None:
        self._sections.insert(self._position(before), (id, content))

    def exports(self) -> dict:
        count, stream = self.entries(EXPORTS)
        exports = {}
        for _ in range(count):
            name = stream.read(read_unsigned(stream)).decode()
            exports[name] = Export(stream.read(1)[0], read_unsigned(stream))
        return exports

    def set_exports(self, exports: dict) -> None:
        entries = [sized(name.encode()) + bytes([kind]) + unsigned(index) for name, (kind, index) in exports.items()]
        self.replace(EXPORTS, entries)

    def _position(self, id: int) -> int:
        return [other for other, _ in self._sections].index(id)


def read_unsigned(stream: io.BytesIO) -> int:
    byte = stream.read(1)[0]
    return byte if byte < 0x80 else byte & 0x7F | read_unsigned(stream) << 7


def unsigned(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + unsigned(number >> 7)


def signed(number: int) -> bytes:
    return bytes([number & 0x7F]) if -0x40 <= number < 0x40 else bytes([number & 0x7F | 0x80]) + signed(number >> 7)


def sized(content: bytes) -> bytes:
    return unsigned(len(content)) + content
