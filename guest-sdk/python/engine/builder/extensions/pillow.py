"""Builds Pillow with JPEG, PNG, WebP and FreeType. The formats that need other libraries raise errors."""

from pathlib import Path

from .. import sources
from .compiler import SETJMP_FLAGS, SETJMP_RUNTIME, Compiler

# The files of the main module outside libImaging, as in Pillow's setup.py.
IMAGING = ["_imaging", "decode", "display", "encode", "map", "outline", "path"]

JPEG_OPTIONS = {"BUILD": 0, "ENABLE_SHARED": "OFF", "WITH_SIMD": "OFF", "WITH_TURBOJPEG": "OFF"}

# FreeType then uses the zlib that it contains.
FREETYPE_OPTIONS = {f"FT_DISABLE_{library}": "ON" for library in ("BROTLI", "BZIP2", "HARFBUZZ", "PNG", "ZLIB")}


def build(work: Path) -> dict[str, Path]:
    compiler = Compiler(work, SETJMP_FLAGS)
    root = sources.unpack("pillow", work)
    source = root / "src"
    setjmp = compiler.compile(SETJMP_RUNTIME, [])
    # Other modules need the names of the image modes too.
    modes = [source / "libImaging/Mode.c"]
    headers = [f"-I{source}/thirdparty"]

    jpeg = compiler.cmake("libjpeg-turbo", JPEG_OPTIONS, ["jpeg-static"])
    version = root.name.removeprefix("pillow-")
    flags = [*headers, "-DHAVE_LIBJPEG", "-DHAVE_LIBZ", f'-DPILLOW_VERSION="{version}"']
    flags += [f"-I{work}/libjpeg-turbo", f"-I{sources.unpack('libjpeg-turbo', work)}/src"]
    files = [*(source / f"{name}.c" for name in IMAGING), *sorted(source.glob("libImaging/*.c"))]
    modules = compiler.extension("PIL._imaging", files, flags, [*compiler.zlib(), *jpeg, *setjmp])

    freetype = compiler.cmake("freetype", FREETYPE_OPTIONS, ["freetype"])
    flags = [*headers, f"-I{work}/freetype/include", f"-I{sources.unpack('freetype', work)}/include"]
    modules |= compiler.extension("PIL._imagingft", [source / "_imagingft.c", *modes], flags, [*freetype, *setjmp])

    webp = sources.unpack("libwebp", work)
    objects = compiler.compile([*sorted(webp.glob("src/*/*.c")), *sorted(webp.glob("sharpyuv/*.c"))], [f"-I{webp}"])
    modules |= compiler.extension("PIL._webp", [source / "_webp.c", *modes], [*headers, f"-I{webp}/src"], objects)

    for name in ("_imagingmath", "_imagingmorph"):
        modules |= compiler.extension(f"PIL.{name}", [source / f"{name}.c", *modes], headers, [])
    return modules
