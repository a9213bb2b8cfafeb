"""Decides which checks a file gets."""

import re
from enum import Enum
from pathlib import Path

from commands import CHECKOUT


class Kind(Enum):
    SHELL = "shell"
    PYTHON = "Python"
    JAVASCRIPT = "JavaScript and TypeScript"
    GO = "Go"
    RUST = "Rust"
    # Data, prose, generated code and frozen guests.
    EXEMPT = "exempt"
    # Code in another language. The step names these files.
    NO_LINTER = "no linter"
    # These fail the step, so that no code goes unchecked by accident.
    UNKNOWN = "unknown"


SUFFIXES = {
    Kind.SHELL: ".bash .sh",
    Kind.PYTHON: ".py .pyi",
    Kind.JAVASCRIPT: ".cjs .cts .js .jsx .mjs .mts .ts .tsx",
    Kind.GO: ".go",
    Kind.RUST: ".rs",
    Kind.NO_LINTER: ".c .h .kt .s .zig",
    Kind.EXEMPT: """
        .br .conf .crt .css .csv .db .der .dump .env .err .gz .html .ini .jpg .json .key .lock .md .mod .ndjson .o
        .patch .pem .png .prisma .section .service .snap .sql .sum .svg .toml .toml.in .tsv .txt .typed .wasm .wat
        .wit .xml .xsd .yaml .yml .zip
    """,
}

INTERPRETERS = {"bash": Kind.SHELL, "sh": Kind.SHELL, "python3": Kind.PYTHON, "node": Kind.JAVASCRIPT}

# The frozen guests, and the code that tools/products.sh lists as generated.
EXEMPT_PREFIXES = (
    "guest-sdk/c/sdk/gen/",
    "guest-sdk/go/sdk/bindings/jobq_",
    "guest-sdk/go/sdk/bindings/wasi_",
    "guest-sdk/go/sdk/bindings/wit_exports/",
    "host/dashboard/dist/",
    "host/dashboard/src/api/schema.ts",
    "tests/support/contract/",
)


def kind_of(file: Path) -> Kind:
    if str(file).startswith(EXEMPT_PREFIXES):
        return Kind.EXEMPT
    for kind, suffixes in SUFFIXES.items():
        if file.name.endswith(tuple(suffixes.split())):
            return kind
    if name := interpreter(file):
        return INTERPRETERS.get(name, Kind.UNKNOWN)
    is_executable = (CHECKOUT / file).stat().st_mode & 0o100
    return Kind.UNKNOWN if file.suffix or is_executable else Kind.EXEMPT


def interpreter(file: Path) -> str | None:
    """Returns the name of the program in the file's shebang."""
    shebang = re.match(rb"#! *(?:\S*/env +(?:-S +)?)?(\S+)", (CHECKOUT / file).read_bytes())
    return Path(shebang[1].decode()).name if shebang else None


def is_test(file: Path) -> bool:
    """Tests are linted, but need no types."""
    return re.search(r"(^|/)(tests?/|test_[^/]*$)|\.(test|spec)\.\w+$", str(file)) is not None
