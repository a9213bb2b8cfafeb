"""The module `mmap`. WASI can't map files, but libraries such as Pillow import it for code that they rarely run."""

import errno
import os

ACCESS_DEFAULT, ACCESS_READ, ACCESS_WRITE, ACCESS_COPY = range(4)

error = OSError


class mmap:
    def __new__(cls, fileno: int, length: int, *arguments: object, **options: object) -> mmap:
        # Pillow expects this error when it writes a new PDF file.
        if fileno != -1 and length == 0 and os.fstat(fileno).st_size == 0:
            raise ValueError("cannot mmap an empty file")
        raise OSError(errno.ENOTSUP, "a handler can't map a file into memory; read it instead")
