"""What all parts of a report share."""

import contextlib
import dataclasses
import os
import tempfile
from collections.abc import Iterable, Iterator
from pathlib import Path


@dataclasses.dataclass(frozen=True)
class Plan:
    # A directory on the disk to measure.
    disk: Path
    # Whether to do only enough work to show that the scripts run.
    smoke: bool = False
    # Restricts the comparisons to rows whose name matches this regular expression.
    only: str = ""

    def size(self, full, *, smoke):
        return smoke if self.smoke else full

    def rounds(self, count: int, cases: Iterable) -> Iterator[tuple]:
        """Yields each case with the number of its round. The order alternates, so that drift favours no case."""
        for number in range(self.size(count, smoke=1)):
            for case in list(cases)[:: -1 if number % 2 else 1]:
                yield number, case

    @contextlib.contextmanager
    def scratch(self) -> Iterator[Path]:
        if not self.smoke:
            # Otherwise, this measurement's fsyncs would wait for the previous one's writes.
            os.sync()
        with tempfile.TemporaryDirectory(prefix=".jobq-bench-", dir=self.disk) as name:
            # PostgreSQL may run as another user.
            Path(name).chmod(0o755)
            yield Path(name)
