"""Imports the extension modules that are linked into the engine, and explains those that aren't."""

import sys
from importlib.machinery import ExtensionFileLoader, ModuleSpec

# Where componentize-py has seen a library. No file is there, but `dlopen` knows the path.
LIBRARY_PATH = "/0/{}.cpython-314-wasm32-wasi.so"

REMEDY = "Use a pure Python alternative"

# The names of the modules in the engine.
linked: set[str] = set()
# The extension modules that the bundler has left out, with the package of each and what requires that package.
left_out: dict[str, str] = {}


class NativeCodeError(ModuleNotFoundError):
    """A package with an optional speed-up catches this and falls back to Python."""


class Finder:
    @staticmethod
    def find_spec(name: str, path=None, target=None) -> ModuleSpec | None:
        if name in linked:
            library = LIBRARY_PATH.format(name)
            return ModuleSpec(name, ExtensionFileLoader(name, library), origin=library)
        if package := left_out.get(name):
            problem = f"{package} needs native code ({name}), which is not available in the sandbox"
            raise NativeCodeError(f"{problem}. {REMEDY}", name=name)
        return None


def cause_of(error: BaseException | None) -> NativeCodeError | None:
    while error is not None and not isinstance(error, NativeCodeError):
        error = error.__context__
    return error


def install(modules: list[str]) -> None:
    linked.update(modules)
    # First, because a directory of type stubs would otherwise be imported as an empty namespace package.
    sys.meta_path.insert(0, Finder)
