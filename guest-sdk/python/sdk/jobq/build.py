"""Builds the project in the current directory: `python3 -m jobq.build NAME` writes NAME.wasm.

`jobq plugin build` runs this, with the tools installed. See `jobq.builder` for how it works.
"""

import sys
from pathlib import Path


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit("usage: python3 -m jobq.build NAME")
    # Otherwise the tools would import the project's modules in place of their own.
    sys.path[:] = [path for path in sys.path if Path(path).resolve() != Path.cwd()]
    from .builder import BuildError
    from .builder.component import build

    try:
        build(Path.cwd(), sys.argv[1])
    except BuildError as error:
        sys.exit(f"error: {error}")


if __name__ == "__main__":
    main()
