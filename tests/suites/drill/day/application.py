"""An application with a process in each language. Each process enqueues jobs and runs a worker, with default settings.

Every job has a unique name. A process appends it to `effects/acknowledged` once the job is enqueued, and the job's
handler appends it to `effects/done`. These files, not the queue, decide whether work was lost or repeated.

Run as a program, this file is the Python process.
"""

import collections
import os
import pathlib
import sys
import threading
import time
import uuid

import jobq
from support.process import Process
from waiting import wait

HERE = pathlib.Path(__file__).resolve().parent

TYPES = ["script", "python", "node"]


class Application:
    def __init__(self, home: pathlib.Path, url: str):
        self.directory = home / "effects"
        self.directory.mkdir()
        for name in ["acknowledged", "done", "failed"]:
            (self.directory / name).touch()
        self.url = url
        self.client = jobq.Client(url)
        environment = {"JOBQ_URL": url, "PYTHONPATH": os.pathsep.join(sys.path)}
        self.python = Process([sys.executable, "-B", __file__], self.directory, home / "python.log", environment)
        self.node = Process(["node", HERE / "application.mjs"], self.directory, home / "node.log", environment)

    def start(self) -> None:
        self.python.launch()
        self.node.launch()
        self.await_progress()

    def kill(self) -> None:
        self.python.kill()
        self.node.kill()

    def enqueue(self, job_type: str, **payload):
        name = f"{job_type}-drill-{uuid.uuid4()}"
        job = self.client.enqueue(job_type, {"name": name, "seconds": 0, **payload})
        append(self.directory / "acknowledged", name)
        return job

    def lines(self, name: str) -> list[str]:
        """Returns the complete lines of a file."""
        return (self.directory / name).read_text().split("\n")[:-1]

    def acknowledged(self) -> set[str]:
        return set(self.lines("acknowledged"))

    def effects(self) -> collections.Counter:
        return collections.Counter(self.lines("done"))

    def failures(self) -> list[str]:
        return self.lines("failed")

    def has_all_effects(self) -> bool:
        return self.acknowledged() <= self.effects().keys()

    def await_progress(self) -> None:
        """Waits until each process has enqueued another job of each type, and that job has run."""
        before = self.acknowledged()

        def has_progressed() -> bool:
            new = (self.acknowledged() - before) & self.effects().keys()
            kinds = {tuple(name.split("-")[:2]) for name in new}
            return all((job_type, process) in kinds for job_type in TYPES for process in ["python", "node"])

        wait("new jobs to run", has_progressed)

    def await_effects(self) -> None:
        """Waits until every job that has been acknowledged so far has run."""
        acknowledged = self.acknowledged()
        wait("the acknowledged jobs to run", lambda: acknowledged <= self.effects().keys())


def append(path, line: str) -> None:
    with open(path, "a") as file:
        file.write(f"{line}\n")


def produce(client: jobq.Client, job_type: str) -> None:
    """Enqueues jobs for ever. Those for the script wait for a signal."""
    while True:
        name = f"{job_type}-python-{uuid.uuid4()}"
        has_signal = job_type == "script"
        try:
            job = client.enqueue(job_type, {"name": name, "seconds": 0.5, "hasSignal": has_signal})
            if has_signal:
                client.send_signal(job.id, "go")
            append("acknowledged", name)
        except jobq.JobqError as error:
            append("failed", f"python: {error!r}")
        time.sleep(0.3)


def main() -> None:
    client = jobq.Client()
    worker = jobq.Worker(client)

    @worker.job("python")
    def handle(payload, ctx):
        ctx.step("effect", lambda: work(payload))

    for job_type in TYPES:
        threading.Thread(target=produce, args=(client, job_type), daemon=True).start()
    worker.run()


def work(payload: dict) -> None:
    time.sleep(payload["seconds"])
    append("done", payload["name"])


if __name__ == "__main__":
    main()
