"""Lints and type-checks the new files of the checkout. See "Linting" in CONTRIBUTING.md.

Usage: python3 -B tools/lint [PATH...]

With paths, it checks only the new files in them.
"""

import sys
import time
from pathlib import Path

import go
import javascript
import old_files
import python
import rust
import shell
import tree
from commands import CHECKOUT, CommandFailed
from kinds import Kind, kind_of

CHECKS = {
    Kind.SHELL: shell.check,
    Kind.PYTHON: python.check,
    Kind.JAVASCRIPT: javascript.check,
    Kind.GO: go.check,
    Kind.RUST: rust.check,
}


def passes(kind: Kind, files: list[Path]) -> bool:
    match kind:
        case Kind.EXEMPT:
            return True
        case Kind.NO_LINTER:
            print(f"The gate has no linter for the language of {', '.join(map(str, files))}")
            return True
        case Kind.UNKNOWN:
            for file in files:
                print(f"error: no check is known for {file}: add its suffix or interpreter to tools/lint/kinds.py")
            return False

    started = time.monotonic()
    try:
        findings = [finding for finding in CHECKS[kind](files) if finding]
    except CommandFailed as error:
        print(f"error: can't check the new {kind.value} files: {error}")
        return False
    for finding in findings:
        print(finding.rstrip())
    if findings:
        print(f"error: the new {kind.value} files have the mistakes above")
    print(f"-- {kind.value} took {time.monotonic() - started:.0f} s; new files: {len(files)}", flush=True)
    return not findings


def main() -> int:
    wanted = [Path(argument).resolve() for argument in sys.argv[1:]] or [CHECKOUT]
    for path in wanted:
        if not path.exists() or not path.is_relative_to(CHECKOUT):
            sys.exit(f"error: {path} is not in the checkout\n\n{__doc__}")

    files = tree.checkout_files()
    tree.update_copy(files)
    # The target of a link is checked under its own name.
    new = old_files.new_among([file for file in files if not (tree.COPY / file).is_symlink()])
    new = [file for file in new if any((CHECKOUT / file).is_relative_to(path) for path in wanted)]
    kinds = tree.group(rust.without_workspace(new), kind_of)
    results = [passes(kind, kinds[kind]) for kind in Kind if kind in kinds]
    return 0 if all(results) else 1


sys.exit(main())
