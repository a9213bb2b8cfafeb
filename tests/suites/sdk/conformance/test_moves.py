"""A workflow begins in one place, and finishes in the other."""

import unittest

from application import Application
from support.waiting import TIMEOUT, wait


class Moves(unittest.TestCase):
    def test_javascript_leaves_the_sandbox(self):
        self.move("js", "sandbox", "worker")

    def test_javascript_enters_the_sandbox(self):
        self.move("js", "worker", "sandbox")

    def test_python_leaves_the_sandbox(self):
        self.move("python", "sandbox", "worker")

    def test_python_enters_the_sandbox(self):
        self.move("python", "worker", "sandbox")

    def move(self, language, start, end):
        app = Application(self, language)
        client = app.start(start)
        id = client.enqueue("moving").id

        def waits_for_go():
            job = client.get(id)
            self.assertFalse(job.has_ended, job)
            steps = client.request("GET", f"/v1/jobs/{id}/steps")["steps"]
            return job.status == "pending" and any(step["name"] == "tell" for step in steps)

        wait("the signal to be awaited", waits_for_go)
        app.move_to(end)
        client.send_signal(id, "go", "went")
        expected = [start, 2**60 + 1, True, f"declined in the {start}", "second attempt", "nap", "went", end]
        self.assertEqual(client.wait(id, timeout=TIMEOUT).result, expected)
