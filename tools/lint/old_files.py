"""Tells new files from those of commit 0193763b, without Git's history, which a checkout may lack.

old-files.txt has a line for each source file of that commit, except those of the Cargo workspace: its path, and a
fingerprint of its text. A file is old if its path is listed, or if it resembles a listed file that is gone.

To print the lines for some files: python3 -B tools/lint/old_files.py FILE...
"""

import hashlib
import sys
from pathlib import Path

from commands import CHECKOUT
from kinds import Kind, kind_of

LIST = Path(__file__).with_name("old-files.txt")
SAMPLE_SIZE = 16


def fingerprint(file: Path) -> set[str]:
    """Samples the lines with the lowest hashes (MinHash), so similar texts share most of their fingerprints."""
    lines = {line.strip() for line in (CHECKOUT / file).read_bytes().splitlines()}
    hashes = sorted(hashlib.sha256(line).hexdigest() for line in lines if line)
    return {digits[-4:] for digits in hashes[:SAMPLE_SIZE]}


def similarity(first: set[str], second: set[str]) -> float:
    return len(first & second) / max(len(first), len(second), 1)


def new_among(files: list[Path]) -> list[Path]:
    """Returns the new files that may need a check, given all files of the checkout."""
    listed = {Path(path): set(sample) for path, *sample in map(str.split, LIST.read_text().splitlines())}
    unlisted = {file: fingerprint(file) for file in files if file not in listed and kind_of(file) != Kind.EXEMPT}
    for gone in sorted(listed.keys() - set(files)):
        scores = {file: similarity(listed[gone], sample) for file, sample in unlisted.items()}
        best = max(scores, key=scores.__getitem__, default=None)
        # As in Git, a file was moved if half of it is the same.
        if best and scores[best] >= 0.5:
            del unlisted[best]
    return list(unlisted)


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        print(argument, *sorted(fingerprint(Path(argument))))
