"""Code that ignores missing files. Most of it also ignores a permission error, and so completes without a grant."""

import glob
import mimetypes
import os
import shutil
import uuid
import zoneinfo
from pathlib import Path


def handle(payload, ctx):
    CHECKS[payload["check"]]()


def probe_and_fail():
    mimetypes.guess_type("a.csv")
    uuid.uuid1()
    zoneinfo.available_timezones()
    return {}["missing"]


def use_devices():
    with open("/dev/urandom", "rb") as random, open("/dev/zero", "rb") as zero:
        assert random.read(16) != zero.read(16) == bytes(16)
    assert os.write(os.open(os.devnull, os.O_WRONLY | os.O_APPEND), b"lost") == 4


CHECKS = {
    "glob": lambda: glob.glob("/uploads/*.csv"),
    "walk": lambda: list(os.walk("/uploads")),
    "unlink": lambda: Path("/uploads/ana.png").unlink(missing_ok=True),
    "rmtree": lambda: shutil.rmtree("/uploads/ana", ignore_errors=True),
    "exists": lambda: os.path.exists("/uploads/ana.png"),
    "probes": probe_and_fail,
    "devices": use_devices,
}
