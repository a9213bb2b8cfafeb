"""Compiles C to shared libraries for the engine, with the Clang and the WASI headers that come with Zig."""

import os
import shlex
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import ziglang

from .. import sources
from ..commands import run

HERE = Path(__file__).parent
ZIG = Path(ziglang.__file__).with_name("zig")

FLAGS = ["-target", "wasm32-wasi", "-O2", "-g0", "-DNDEBUG", "-fno-sanitize=undefined", "-fPIC", "-fvisibility=hidden"]

# Implements `setjmp` with WebAssembly exceptions. The JPEG and font libraries report errors with it.
SETJMP_FLAGS = ["-mexception-handling", "-mllvm", "-wasm-enable-sjlj", "-mllvm", "-wasm-use-legacy-eh=false"]
SETJMP_RUNTIME = [ZIG.parent / "lib/libc/wasi/libc-top-half/musl/src/setjmp/wasm32/rt.c", HERE / "setjmp_tag.s"]

# Leaves the symbols of Python and the C library for componentize-py to resolve.
LINKER_FLAGS = ["-shared", "--experimental-pic", "--unresolved-symbols=import-dynamic", "-Bsymbolic", "--strip-debug"]


class Compiler:
    """Builds below `work`, and passes `flags` for every file."""

    def __init__(self, work: Path, flags: list[str]) -> None:
        self.work = work
        # Where libraries are installed for others to find.
        self.prefix = work / "prefix"
        self._flags = [*FLAGS, *flags, f"-ffile-prefix-map={work}=/build", f"-I{self.prefix}/include"]
        # Zig's own cache would grow with every build, because each has a new directory.
        self._variables = {"ZIG_GLOBAL_CACHE_DIR": str(work / "zig"), "ZIG_LOCAL_CACHE_DIR": str(work / "zig")}

    def compile(self, files: list[Path], flags: list[str]) -> list[Path]:
        """Returns an object file for each of `files`."""
        (self.work / "objects").mkdir(exist_ok=True)

        def compile_one(file: Path) -> Path:
            output = self.work / "objects" / f"{file.parent.name}-{file.stem}.o"
            run([ZIG, "cc", *self._flags, *flags, "-c", file, "-o", output], variables=self._variables)
            return output

        with ThreadPoolExecutor(os.cpu_count()) as pool:
            return list(pool.map(compile_one, files))

    def cmake(self, name: str, options: dict[str, object], targets: list[str]) -> list[Path]:
        """Builds the `targets` of the CMake project `name`, and returns its static libraries."""
        build = self.work / name
        settings = {
            "BUILD_SHARED_LIBS": "OFF",
            "CMAKE_AR": self._wrapper("ar", []),
            "CMAKE_C_COMPILER": self._wrapper("cc", self._flags),
            "CMAKE_INSTALL_PREFIX": self.prefix,
            "CMAKE_RANLIB": self._wrapper("ranlib", []),
            "CMAKE_SYSTEM_NAME": "WASI",
            "CMAKE_SYSTEM_PROCESSOR": "wasm32",
            **options,
        }
        definitions = [f"-D{setting}={value}" for setting, value in settings.items()]
        run(["cmake", "-GNinja", "-S", sources.unpack(name, self.work), "-B", build, *definitions], None, self._variables)
        run(["cmake", "--build", build, "--target", *targets], variables=self._variables)
        return sorted(build.rglob("*.a"))

    def extension(self, module: str, files: list[Path], flags: list[str], linked: list) -> dict[str, Path]:
        """Returns a shared library of `files` by the name of its module. `linked` has more arguments for the linker."""
        python_headers = [f"-I{HERE}", f"-I{sources.unpack('cpython', self.work)}/Include"]
        objects = self.compile(files, [*python_headers, *flags])
        output = self.work / f"{module}.wasm"
        run([ZIG, "wasm-ld", *LINKER_FLAGS, *objects, *linked, "-o", output])
        return {module: output}

    def zlib(self) -> list[Path]:
        """Returns the object files of zlib, whose header it installs."""
        root = sources.unpack("zlib", self.work)
        (self.prefix / "include").mkdir(parents=True, exist_ok=True)
        for header in ("zconf.h", "zlib.h"):
            (self.prefix / "include" / header).write_bytes((root / header).read_bytes())
        return self.compile(sorted(root.glob("*.c")), ["-DHAVE_UNISTD_H"])

    def _wrapper(self, tool: str, flags: list[str]) -> Path:
        """CMake needs each tool as one executable."""
        script = self.work / f"zig-{tool}"
        script.write_text(f'#!/bin/sh\nexec {shlex.join([str(ZIG), tool, *flags])} "$@"\n')
        script.chmod(0o755)
        return script
