"""Builds lxml from the C files that Cython has generated for its source distribution."""

from pathlib import Path

from .. import sources
from .compiler import HERE, Compiler

LIBXML2_OPTIONS = {
    # By default, the build directory would become part of this path.
    "CMAKE_INSTALL_SYSCONFDIR": "/etc",
    "Iconv_IS_BUILT_IN": "ON",
    "LIBXML2_WITH_MODULES": "OFF",
    "LIBXML2_WITH_PROGRAMS": "OFF",
    "LIBXML2_WITH_SCHEMATRON": "ON",
    "LIBXML2_WITH_TESTS": "OFF",
    "LIBXML2_WITH_THREADS": "OFF",
    "LIBXML2_WITH_ZLIB": "ON",
}

LIBXSLT_OPTIONS = {
    "Iconv_IS_BUILT_IN": "ON",
    "LIBXSLT_WITH_PROGRAMS": "OFF",
    "LIBXSLT_WITH_PYTHON": "OFF",
    "LIBXSLT_WITH_TESTS": "OFF",
    "LIBXSLT_WITH_THREADS": "OFF",
}

def build(work: Path) -> dict[str, Path]:
    compiler = Compiler(work, ["-include", str(HERE / "libxml2_support.h")])
    zlib = compiler.zlib()
    zlib_options = {"ZLIB_INCLUDE_DIR": compiler.prefix / "include", "ZLIB_LIBRARY": zlib[0]}
    linked = compiler.cmake("libxml2", LIBXML2_OPTIONS | zlib_options, ["install"])
    [libxml2_config] = compiler.prefix.rglob("libxml2-config.cmake")
    libxslt_options = LIBXSLT_OPTIONS | zlib_options | {"LibXml2_DIR": libxml2_config.parent}
    linked += compiler.cmake("libxslt", libxslt_options, ["install"])
    linked += [*zlib, *compiler.compile([HERE / "libxml2_support.c"], []), "--wrap=close"]

    source = sources.unpack("lxml", work) / "src/lxml"
    flags = ["-DCYTHON_CLINE_IN_TRACEBACK=0", f"-I{source}", f"-I{source}/includes"]
    flags.append(f"-I{compiler.prefix}/include/libxml2")
    modules = compiler.extension("lxml.etree", [source / "etree.c"], flags, linked)
    return modules | compiler.extension("lxml.objectify", [source / "objectify.c"], flags, linked)
