"""The cases that the `jobq` command and the Node worker pass too."""

import contextlib
import json
import tempfile
import unittest
from pathlib import Path
from typing import Any

from jobq.worker.project import Project
from jobq.worker.variables import UsageError, Variables

CASES = Path(__file__).parents[4] / "tests/support/variables.json"


def bytes_of(case: dict[str, Any]) -> bytes:
    """A file is a string, or a list of strings that each have a number of repetitions."""
    file = case.get("file", "")
    text: str = file if isinstance(file, str) else "".join(part * count for part, count in file)
    return text.encode(case.get("encoding", "utf-8"))


def expand(case: dict[str, Any]) -> str:
    variables = Variables(case.get("process", {}))
    with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory):
        Path(".env").write_bytes(bytes_of(case))
        variables.read(Path(".env"))
    return variables.expand(case["text"])


class Expansion(unittest.TestCase):
    def test_every_case(self) -> None:
        for case in json.loads(CASES.read_bytes()):
            with self.subTest(case["about"]):
                if "expanded" in case:
                    self.assertEqual(expand(case), case["expanded"])
                    continue
                with self.assertRaises(UsageError) as raised:
                    expand(case)
                self.assertIn(case["error"], str(raised.exception))


class Files(unittest.TestCase):
    def project(self, files: dict[str, bytes | None]) -> Project:
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, content in files.items():
            if content is None:
                (root / name).symlink_to("missing")
            else:
                (root / name).write_bytes(content)
        return Project(str(root / "jobq.toml"), None)

    def test_an_unreadable_env_file_only_fails_the_settings_that_need_a_variable(self) -> None:
        settings = b'jobs.a.env.A = "1"\njobs.b.env.B = "${UNSET:-2}"\njobs.c.secrets.C.env = "UNSET"'
        project = self.project({"jobq.toml": settings, ".env": None})
        self.assertEqual(project.variables_for(["a"]), {"A": "1"})
        self.assertIn("cannot read the variables in", str(project.warning()))
        for type in ["b", "c"]:
            with self.assertRaisesRegex(UsageError, "cannot read the variables in"):
                project.variables_for([type])

    def test_invalid_lines_are_reported_and_one_for_the_token_is_refused(self) -> None:
        project = self.project({"jobq.toml": b"", ".env": b"A: 1\nB=2\nC"})
        self.assertEqual(project.variables_for([]), {"B": "2"})
        self.assertRegex(str(project.warning()), ": 1, 3$")
        with self.assertRaisesRegex(UsageError, "JOBQ_TOKEN on line 1"):
            self.project({"jobq.toml": b"", ".env": b"JOBQ_TOKEN: a"})

    def test_settings_and_secrets_are_decoded_like_the_env_file(self) -> None:
        def secret_of(key: bytes, encoding: str = "utf-8") -> dict[str, str]:
            settings = '\ufeffjobs.a.secrets.KEY.file = "key"\r\n'.encode(encoding)
            return self.project({"jobq.toml": settings, "key": key}).variables_for(["a"])

        for encoding in ["utf-8", "utf-16le"]:
            self.assertEqual(secret_of("\ufeffcafé\r\n".encode(encoding), encoding), {"KEY": "café"})
        with self.assertRaisesRegex(UsageError, "line 1 is not UTF-8"):
            secret_of("café".encode("latin-1"))
        with self.assertRaisesRegex(UsageError, "larger than 1 MiB"):
            secret_of(b"x" * (2 << 20))
