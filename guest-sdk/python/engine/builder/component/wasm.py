"""The little of the WebAssembly binary format that is needed to edit a component's core modules."""

from collections.abc import Callable

PREAMBLE_SIZE = 8

# Ids of the sections of a component.
CORE_MODULE, CORE_INSTANCE, ALIAS, CANON = 1, 2, 6, 8

# Ids of the sections of a core module.
CUSTOM, TYPE, IMPORT, FUNCTION, MEMORY, GLOBAL, EXPORT, START, CODE, DATA, TAG = 0, 1, 2, 3, 5, 6, 7, 8, 10, 11, 13

# Kinds of imports and exports.
FUNCTION_KIND, TABLE_KIND, MEMORY_KIND, GLOBAL_KIND = range(4)

Sections = list[tuple[int, bytes]]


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


def signed(value: int) -> bytes:
    """Encodes a number that isn't negative as a signed LEB128."""
    return bytes([value]) if value < 0x40 else bytes([value & 0x7F | 0x80]) + signed(value >> 7)


def vector(items: list[bytes]) -> bytes:
    return number(len(items)) + b"".join(items)


def sections(binary: bytes) -> Sections:
    reader = Reader(binary)
    reader.take(PREAMBLE_SIZE)
    found = []
    while reader.offset < len(binary):
        found.append((reader.number(), reader.sized()))
    return found


def with_sections(binary: bytes, replacement: Sections) -> bytes:
    """Returns a module or a component like `binary`, but with other sections."""
    return binary[:PREAMBLE_SIZE] + b"".join(number(id) + sized(content) for id, content in replacement)


class Module:
    """A core module whose sections can be replaced."""

    def __init__(self, binary: bytes) -> None:
        self._binary = binary
        self.sections = sections(binary)

    def encode(self) -> bytes:
        return with_sections(self._binary, self.sections)

    def has(self, id: int) -> bool:
        return any(found == id for found, _ in self.sections)

    def get(self, id: int) -> bytes:
        """A missing section counts as an empty vector."""
        return dict(self.sections).get(id, vector([]))

    def set(self, id: int, content: bytes) -> None:
        self.sections = [(found, content if found == id else old) for found, old in self.sections]

    def exports(self) -> dict[bytes, tuple[int, int]]:
        """Returns the kind and the index of each export."""
        reader = Reader(self.get(EXPORT))
        return {reader.sized(): (reader.number(), reader.number()) for _ in range(reader.number())}

    def bodies(self) -> dict[int, bytes]:
        """Returns the code of each function that the module defines, by its index."""
        reader = Reader(self.get(CODE))
        first = self._imported(FUNCTION_KIND)
        return {first + position: reader.sized() for position in range(reader.number())}

    def set_bodies(self, bodies: dict[int, bytes]) -> None:
        self.set(CODE, vector([sized(body) for body in bodies.values()]))

    def type_of(self, function: int) -> int:
        return self._function_types()[function - self._imported(FUNCTION_KIND)]

    def parameter_count(self, type: int) -> int:
        """Supports only function types of numbers, in which each parameter and each result takes one byte."""
        reader = Reader(self.get(TYPE))
        signatures = [(reader.take(1), reader.sized(), reader.sized()) for _ in range(reader.number())]
        _, parameters, _ = signatures[type]
        return len(parameters)

    def function_names(self) -> dict[str, int]:
        """Returns the index of each function in the name section. A defined function wins over an imported one."""
        for id, content in self.sections:
            reader = Reader(content)
            if id == CUSTOM and reader.sized() == b"name":
                subsections = dict(sections(bytes(PREAMBLE_SIZE) + reader.rest()))
                reader = Reader(subsections[1])
                pairs = [(reader.number(), reader.sized().decode()) for _ in range(reader.number())]
                return {name: index for index, name in pairs}
        return {}

    def wrap(self, function: int, make_wrapper: Callable[[int], bytes]) -> None:
        """Moves a function's code to a new index, and gives the function the body `make_wrapper(that index)`."""
        bodies = self.bodies()
        moved = max(bodies) + 1
        types = [*self._function_types(), self.type_of(function)]
        self.set(FUNCTION, vector([number(type) for type in types]))
        self.set_bodies(bodies | {function: make_wrapper(moved), moved: bodies[function]})

    def add_global(self, definition: bytes) -> int:
        """Returns the index of the new global."""
        reader = Reader(self.get(GLOBAL))
        count = reader.number()
        self.set(GLOBAL, number(count + 1) + reader.rest() + definition)
        return self._imported(GLOBAL_KIND) + count

    def _function_types(self) -> list[int]:
        reader = Reader(self.get(FUNCTION))
        return [reader.number() for _ in range(reader.number())]

    def _imported(self, wanted_kind: int) -> int:
        reader = Reader(self.get(IMPORT))
        count = 0
        for _ in range(reader.number()):
            reader.sized()  # The module.
            reader.sized()  # The name.
            kind = reader.number()
            count += kind == wanted_kind
            if kind != MEMORY_KIND:
                reader.number()  # The type.
            if kind == GLOBAL_KIND:
                reader.number()  # The mutability.
            if kind in (TABLE_KIND, MEMORY_KIND):
                has_maximum = reader.number() & 1
                for _ in range(1 + has_maximum):
                    reader.number()
        return count


def edit_module(component: bytes, is_wanted: Callable[[Module], bool], edit: Callable[[Module], None]) -> bytes:
    """Returns `component` after `edit` has changed the one core module for which `is_wanted` holds."""
    parts = sections(component)
    modules = {position: Module(content) for position, (id, content) in enumerate(parts) if id == CORE_MODULE}
    [position] = [position for position, module in modules.items() if is_wanted(module)]
    edit(modules[position])
    parts[position] = (CORE_MODULE, modules[position].encode())
    return with_sections(component, parts)
