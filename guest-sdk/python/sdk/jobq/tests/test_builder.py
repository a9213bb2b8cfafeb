import importlib.util
import tempfile
import unittest
from pathlib import Path

from ..builder import cache


class DirectoryTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)


class CacheTest(DirectoryTest):
    def test_only_a_damaged_output_is_made_again(self):
        output, runs = self.root / "entry/output", []

        def fill(_):
            runs.append(output.write_text("good"))

        for change, expected_runs in ((int, 1), (int, 1), (lambda: output.write_text("evil"), 2), (output.unlink, 3)):
            change()
            cache.ensure(output.parent, "key", fill, [output])
            self.assertEqual((output.read_text(), len(runs)), ("good", expected_runs))


@unittest.skipUnless(importlib.util.find_spec("pathspec"), "needs the tools of the build")
class ProjectFilesTest(DirectoryTest):
    def choose(self) -> list[list[str]]:
        from ..builder.project_files import project_files

        project = self.root / "project"
        return [[str(path.relative_to(project)) for path in paths] for paths in project_files(project)]

    def test_the_rules_of_the_repository_apply(self):
        self.write({".git/HEAD": "", ".gitignore": "credentials.json"})
        self.write({"project/handler.py": "", "project/credentials.json": "", "project/.env": ""})
        self.assertEqual(self.choose(), [["handler.py"], [".env", "credentials.json"]])

    def test_a_project_that_the_repository_ignores_is_embedded(self):
        self.write({".git/HEAD": "", ".gitignore": "project/", "project/handler.py": ""})
        self.assertEqual(self.choose(), [["handler.py"], []])

    def test_a_negation_does_not_embed_the_configuration(self):
        self.write({"project/.gitignore": "*\n!*/\n!*.toml", "project/jobq.toml": "", "project/.jobq/a.toml": ""})
        self.assertEqual(self.choose(), [[], []])
