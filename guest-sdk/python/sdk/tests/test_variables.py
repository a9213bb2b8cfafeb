"""The cases that the `jobq` command and the Node worker pass too."""

import json
import tempfile
import unittest
from pathlib import Path
from typing import Any

from jobq.worker.variables import UsageError, Variables

CASES = Path(__file__).parents[4] / "tests/support/variables.json"


def expand(case: dict[str, Any]) -> str:
    variables = Variables(case.get("process", {}))
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory, ".env")
        file.write_bytes(case.get("file", "").encode())
        variables.read(file)
    return variables.expand(case["text"])


class Expansion(unittest.TestCase):
    def test_every_case(self) -> None:
        for case in json.loads(CASES.read_text()):
            with self.subTest(case["about"]):
                if "expanded" in case:
                    self.assertEqual(expand(case), case["expanded"])
                    continue
                with self.assertRaises(UsageError) as raised:
                    expand(case)
                self.assertIn(case["error"], str(raised.exception))
