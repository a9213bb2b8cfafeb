"""Builds extension modules as WebAssembly shared libraries, which componentize-py links into the engine."""

from pathlib import Path

from . import libc_hooks, lxml, pillow, rust
from .recipe import Recipe

HERE = Path(__file__).parent
C_TOOLCHAIN = [HERE / "compiler.py", HERE / "pyconfig.h"]

RECIPES = [
    Recipe("libc-hooks", libc_hooks.build, ["cpython"], [*C_TOOLCHAIN, HERE / "libc_hooks.py", libc_hooks.SOURCE]),
    Recipe("jiter", rust.jiter, ["jiter"], [HERE / "rust.py"]),
    Recipe("pydantic-core", rust.pydantic_core, ["pydantic-core"], [HERE / "rust.py"]),
    Recipe(
        "pillow",
        pillow.build,
        ["cpython", "freetype", "libjpeg-turbo", "libwebp", "pillow", "zlib"],
        [*C_TOOLCHAIN, HERE / "pillow.py", HERE / "setjmp_tag.s"],
    ),
    Recipe(
        "lxml",
        lxml.build,
        ["cpython", "libxml2", "libxslt", "lxml", "zlib"],
        [*C_TOOLCHAIN, HERE / "lxml.py", *sorted(HERE.glob("libxml2_support.*"))],
    ),
]
