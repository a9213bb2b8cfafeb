"""The little of the WebAssembly binary format that is needed to edit a component's core modules."""

from collections.abc import Callable

PREAMBLE_SIZE = 8

# The id of a component's sections that hold a core module.
CORE_MODULE = 1

# Ids of the sections of a core module.
IMPORT, FUNCTION, MEMORY, EXPORT, CODE, DATA = 2, 3, 5, 7, 10, 11


class Reader:
    def __init__(self, binary: bytes) -> None:
        self._binary = binary
        self.offset = 0

    def number(self) -> int:
        """Reads an unsigned LEB128."""
        byte = self.take(1)[0]
        return byte if byte < 0x80 else byte & 0x7F | self.number() << 7

    def take(self, count: int) -> bytes:
        self.offset += count
        return self._binary[self.offset - count : self.offset]

    def sized(self) -> bytes:
        return self.take(self.number())

    def rest(self) -> bytes:
        return self._binary[self.offset :]


def number(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + number(value >> 7)


def sized(content: bytes) -> bytes:
    return number(len(content)) + content


def sections(binary: bytes) -> list[tuple[int, bytes]]:
    reader, found = Reader(binary), []
    reader.take(PREAMBLE_SIZE)
    while reader.offset < len(binary):
        found.append((reader.number(), reader.sized()))
    return found


def edit_module(component: bytes, edit: Callable[[dict[int, bytes]], dict[int, bytes]]) -> bytes:
    """Calls `edit` with the sections of each core module. For exactly one, it must return sections to replace."""
    parts, edited = [component[:PREAMBLE_SIZE]], 0
    for kind, content in sections(component):
        if kind == CORE_MODULE and (replacements := edit(dict(inner := sections(content)))):
            edited += 1
            encoded = (number(id) + sized(replacements.get(id, original)) for id, original in inner)
            content = content[:PREAMBLE_SIZE] + b"".join(encoded)
        parts += [number(kind), sized(content)]
    if edited != 1:
        raise ValueError(f"expected to edit one module of the component, not {edited}")
    return b"".join(parts)
