"""The module `mmap`. WASI can't map files, but libraries such as Pillow import it for code that they rarely run."""

import errno

ACCESS_DEFAULT, ACCESS_READ, ACCESS_WRITE, ACCESS_COPY = range(4)

error = OSError


class mmap:
    def __new__(cls, *arguments: object, **options: object) -> mmap:
        raise OSError(errno.ENOTSUP, "a handler can't map a file into memory; read it instead")
