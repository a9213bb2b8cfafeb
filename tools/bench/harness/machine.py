"""Describes the machine and the binary that a report measures."""

import datetime
import os
import re
from pathlib import Path

from harness.install import JOBQ
from harness.processes import run


def file_system(directory: Path) -> str:
    return run("df", "--output=fstype", directory).split()[-1]


def describe(disk: Path) -> dict:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    return {
        "date": datetime.date.today().isoformat(),
        "jobq": run(JOBQ, "--version").strip(),
        "cpu": model[1] if model else os.uname().machine,
        "cores": len(os.sched_getaffinity(0)),
        "kernel": os.uname().release.split("-")[0],
        "file_system": file_system(disk),
    }
