"""The handler with which the bundler compiles /exchange/sources.zip to /exchange/bytecode.zip. It runs in the engine."""

import importlib.util
import marshal
import warnings
import zipfile

# The flags say that the import system doesn't compare the bytecode with its source (PEP 552).
HEADER = importlib.util.MAGIC_NUMBER + (1).to_bytes(4, "little") + bytes(8)


def handle(payload, ctx):
    warnings.simplefilter("ignore")
    with zipfile.ZipFile("/exchange/sources.zip") as sources, zipfile.ZipFile("/exchange/bytecode.zip", "w") as bytecode:
        for path in sources.namelist():
            try:
                code = compile(sources.read(path), f"{payload['directory']}/{path}", "exec", dont_inherit=True)
            except (MemoryError, RecursionError, SyntaxError, ValueError):
                continue
            bytecode.writestr(path, HEADER + marshal.dumps(code))
