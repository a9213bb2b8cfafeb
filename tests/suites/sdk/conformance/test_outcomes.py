"""Each case of cases.toml has the same outcome in the sandbox, in a worker and on the fake."""

import json
import shutil
import subprocess
import sys
import threading
import tomllib
import unittest
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import jobq
from application import HERE, Application
from support.waiting import TIMEOUT, wait

CASES = tomllib.loads((HERE / "cases.toml").read_text())


class RespondsWithStatus(BaseHTTPRequestHandler):
    def do_GET(self):
        status = int(self.path[1:])
        self.send_response(status)
        if status == 429:
            self.send_header("Retry-After", "43200")
        self.end_headers()
        self.wfile.write(json.dumps({"status": status}).encode())

    def log_message(self, *args):
        pass


class JavaScript(unittest.TestCase):
    language = "js"
    on_fake = ["node", "on_fake.mjs"]

    def setUp(self):
        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), RespondsWithStatus))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        self.origin = f"http://127.0.0.1:{server.server_port}"
        self.app = Application(self, self.language, self.origin)
        self.cases = {name: case for name, case in CASES.items() if self.language in case.get("languages", ["js", "python"])}

    def test_in_the_sandbox(self):
        self.check(self.run_in("sandbox"))

    def test_in_a_worker(self):
        self.check(self.run_in("worker"))

    def test_on_the_fake(self):
        shutil.copy(HERE / self.on_fake[-1], self.app.dir)
        self.check(json.loads(self.execute(*self.on_fake, stdin=json.dumps(self.jobs()))))

    def exports(self):
        return json.loads(self.execute("node", "-e", "import('jobq-sdk').then((sdk) => console.log(JSON.stringify(Object.keys(sdk))))"))

    def execute(self, *command, stdin=""):
        options = {"cwd": self.app.dir, "env": self.app.env, "timeout": TIMEOUT}
        return subprocess.check_output(command, input=stdin, text=True, **options)

    def jobs(self):
        default = {"exports": self.exports()}
        jobs = []
        for case in self.cases.values():
            payload = json.loads(json.dumps(case.get("payload", default)).replace("$URL", self.origin))
            jobs.append({"type": case["type"], "payload": payload, "signals": case.get("signals", {})})
        return jobs

    def run_in(self, place):
        client = self.app.start(place)
        ids = [client.enqueue(job["type"], job["payload"]).id for job in self.jobs()]
        for id, case in zip(ids, self.cases.values()):
            for name, value in case.get("signals", {}).items():
                client.send_signal(id, name, value)
        endings = [wait(name, lambda: ending_of(client.get(id))) for name, id in zip(self.cases, ids)]

        reporting = ids[list(self.cases).index("context")]
        self.assertEqual([line["message"] for line in client.request("GET", f"/v1/jobs/{reporting}/logs")["lines"]], ["a line"])
        return endings

    def check(self, endings):
        for (name, case), ending in zip(self.cases.items(), endings, strict=True):
            with self.subTest(name, ending=ending):
                self.assertEqual(ending["status"], case.get("status", "completed"))
                self.assertEqual(ending["attempts"], case.get("attempts", 1))
                if "result" in case:
                    self.assertEqual(ending["result"], json.loads(case["result"]))
                if "error" in case:
                    self.assertIn(case["error"], ending["error"].splitlines()[0])


class Python(JavaScript):
    language = "python"
    on_fake = [sys.executable, "-B", "on_fake.py"]

    def exports(self):
        return jobq.__all__


def ending_of(job):
    """Returns None while the job is under way. The waits of the type `waits` all end."""
    is_waiting = job.scheduled_at > datetime.now(UTC) + timedelta(hours=1) and job.type != "waits"
    if not job.has_ended and not is_waiting:
        return None
    # The client reads an empty result as null, which would hide a difference.
    result = None if job.raw["result"] is None else json.loads(job.raw["result"])
    status = job.status if job.has_ended else "waiting"
    return {"status": status, "attempts": job.attempts, "result": result, "error": job.error}
