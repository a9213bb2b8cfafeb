"""What all parts of a report share."""

import contextlib
import dataclasses
import tempfile
from collections.abc import Iterator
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

    @contextlib.contextmanager
    def scratch(self) -> Iterator[Path]:
        with tempfile.TemporaryDirectory(prefix=".jobq-bench-", dir=self.disk) as name:
            # PostgreSQL may run as another user.
            Path(name).chmod(0o755)
            yield Path(name)
