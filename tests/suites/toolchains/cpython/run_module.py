"""A handler that runs one module of CPython's test suite, which is in /suite.

It appends each test to /report/events before and after running it, so that the report outlives a trap. A test that is
already there isn't run again.
"""

import json
import logging
import os
import sys
import unittest
from pathlib import Path

EVENTS = Path("/report/events")


class Result(unittest.TestResult):
    def startTest(self, test):
        super().startTest(test)
        record(test, "started")

    def addSuccess(self, test):
        record(test, "passed")

    def addSkip(self, test, reason):
        record(test, "skipped", reason)

    def addFailure(self, test, error):
        record(test, "failed", self._exc_info_to_string(error, test))

    def addSubTest(self, test, subtest, error):
        if error:
            self.addFailure(test, error)

    addError = addFailure

    def addExpectedFailure(self, test, error):
        record(test, "passed")

    addUnexpectedSuccess = addSuccess


def record(test, event: str, detail: str = "") -> None:
    name = getattr(test, "test_case", test).id()
    with open(EVENTS, "a") as events:
        print(json.dumps([name, event, detail[-2000:]]), file=events)


def flatten(suite):
    for test in suite:
        yield from flatten(test) if isinstance(test, unittest.TestSuite) else [test]


def handle(module: str, ctx) -> None:
    os.chdir("/tmp")
    logging.root.handlers.clear()
    logging.root.setLevel(logging.WARNING)
    sys.path.append("/suite")
    from test import support

    # The suite skips what is known to differ on WASI, and that is what we are looking for.
    support.is_wasi = False
    support.has_socket_support = True
    support.use_resources = {}
    support.verbose = 0

    seen = {json.loads(line)[0] for line in EVENTS.read_text().splitlines()}
    tests = flatten(unittest.defaultTestLoader.loadTestsFromName(f"test.{module}"))
    unittest.TestSuite(test for test in tests if test.id() not in seen).run(Result())
    EVENTS.with_name("finished").touch()
