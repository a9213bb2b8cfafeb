"""Reads and decodes the text files that users provide, within a limit on their size."""

import re
from pathlib import Path

import webencodings

_MIB = 1 << 20

# What `read_lossy_text` puts in place of an invalid byte.
INVALID_BYTE = re.compile("[\udc80-\udcff]")


def read_lossy_text(file: Path, max_mebibytes: int) -> str:
    """Reads a file in UTF-8, or in UTF-16 with a byte order mark. Raises `OSError` or `ValueError`."""
    with file.open("rb") as stream:
        data = stream.read(max_mebibytes * _MIB + 1)
    if len(data) > max_mebibytes * _MIB:
        raise ValueError(f"it is larger than {max_mebibytes} MiB")
    text: str = webencodings.decode(data, "utf-8", errors="surrogateescape")[0]
    return text


def read_text(file: Path, max_mebibytes: int) -> str:
    """Like `read_lossy_text`, but refuses invalid bytes, and the NULs of UTF-16 without a byte order mark."""
    text = read_lossy_text(file, max_mebibytes)
    invalid = INVALID_BYTE.search(text) or re.search("\0", text)
    if invalid is None:
        return text
    line = text.count("\n", 0, invalid.start()) + 1
    raise ValueError(f"line {line} is not UTF-8 text; save the file as UTF-8")
