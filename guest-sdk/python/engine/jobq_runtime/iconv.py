"""Implements the C library's `iconv` with Python's codecs. libxml2 uses it, always to or from UTF-8."""

import codecs
import errno
import itertools

import _libc_hooks

# The most bytes that one call converts. It is small, because every character that the encoding lacks ends a call.
MAX_INPUT = 1 << 10

# The most bytes of output for each byte of input.
MAX_EXPANSION = 4

# Room for a byte order mark or an escape sequence.
RESERVE = 8


class Decoder:
    def __init__(self, encoding: str) -> None:
        self._decoder = codecs.getincrementaldecoder(encoding)()

    def convert(self, data: bytes) -> tuple[int, bytes, int]:
        """Returns the number of bytes that it has converted, their result, and an error number or 0."""
        state = self._decoder.getstate()
        try:
            text = self._decoder.decode(data)
        except UnicodeDecodeError as error:
            self._decoder.setstate(state)
            return error.start, self._decoder.decode(data[: error.start]).encode(), errno.EILSEQ
        # The caller passes an incomplete character again.
        incomplete, mode = self._decoder.getstate()
        self._decoder.setstate((b"", mode))
        return len(data) - len(incomplete), text.encode(), 0


class Encoder:
    def __init__(self, encoding: str) -> None:
        self._encoder = codecs.getincrementalencoder(encoding)()

    def convert(self, data: bytes) -> tuple[int, bytes, int]:
        """Like `Decoder.convert`."""
        text, _ = codecs.utf_8_decode(data, "surrogateescape")
        state = self._encoder.getstate()
        try:
            return len(text.encode()), self._encoder.encode(text, final=True), 0
        except UnicodeEncodeError as error:
            self._encoder.setstate(state)
            valid = text[: error.start]
            return len(valid.encode()), self._encoder.encode(valid, final=True), errno.EILSEQ


converters: dict[int, Decoder | Encoder] = {}
handles = itertools.count(1)


def open_converter(target: bytes, source: bytes) -> int | None:
    try:
        names = [name.decode() for name in (target, source)]
        # This refuses codecs that aren't for text, such as base64.
        for name in names:
            "a".encode(name)
        converter = Decoder(names[1]) if codecs.lookup(names[0]).name == "utf-8" else Encoder(names[0])
    except (LookupError, ValueError):
        return None
    handle = next(handles)
    converters[handle] = converter
    return handle


def close_converter(handle: int) -> None:
    del converters[handle]


def convert(handle: int, source: memoryview, target: memoryview) -> int:
    """Converts a part of `source`. Returns the bytes read, the bytes written and the error number, in 20 bits each."""
    size = max(min((len(target) - RESERVE) // MAX_EXPANSION, MAX_INPUT), 0)
    try:
        read, output, error = converters[handle].convert(bytes(source[:size]))
    except UnicodeError:
        return errno.EILSEQ
    if read == 0 and source and not error:
        error = errno.E2BIG if size < len(source) else errno.EINVAL
    target[: len(output)] = output
    return read << 40 | len(output) << 20 | error


def install() -> None:
    _libc_hooks.callbacks.update(close_converter=close_converter, convert=convert, open_converter=open_converter)
