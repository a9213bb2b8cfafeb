"""An external worker in a process of its own, which a drill can kill or freeze.

It claims from one daemon, and sends every further request about the job to any daemon. A job's payload has the `name`
to append to `effects/all`, the `seconds` that it takes, and whether its first attempt `fails` or every attempt `crashes`
the worker.
"""

import contextlib
import http.client
import json
import os
import pathlib
import random
import signal
import sys
import threading
import time

from support.process import Process
from waiting import TIMEOUT, wait

SLOTS = 4


class ExternalWorker(Process):
    """Starts and stops the process. It claims from the daemons on `claim_ports`, and reports to those on `ports`."""

    def __init__(self, home: pathlib.Path, number: int, claim_ports: list, ports: list):
        command = [sys.executable, __file__, json.dumps([claim_ports, ports])]
        super().__init__(command, home, home / f"worker-{number}.log")
        self.launch()

    def supervise(self) -> None:
        """Restarts the process if a job has crashed it."""
        status = self.process.poll()
        assert status in (None, -signal.SIGKILL), f"a worker failed; see {self.log}"
        if status is not None:
            self.launch()


def try_post(port: int, path: str, body: dict, timeout: float = TIMEOUT):
    """Returns the status and the body of the response, or `None` if the daemon gave no definite one."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)
    with contextlib.closing(connection), contextlib.suppress(ConnectionError, TimeoutError, http.client.HTTPException):
        connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        text = response.read()
        if response.status < 500:
            return response.status, json.loads(text or "null")
    return None


def append(path: str, line: str) -> None:
    with open(path, "a") as file:
        file.write(f"{line}\n")


class Attempt:
    def __init__(self, job: dict, asked_at: float, ports: list):
        self.job = job
        self.ports = ports
        self.lease = job["lease_ms"] / 1000
        # The lease was granted or renewed no earlier than the request was sent, so it lasts at least until this time.
        self.held_until = asked_at + self.lease

    def run(self) -> None:
        payload = json.loads(self.job["payload"])
        append("effects/all", f"{self.job['id']}:{payload['name']}")
        if not self.work(payload["seconds"]):
            return
        if payload.get("crashes"):
            os.kill(os.getpid(), signal.SIGKILL)
        if payload.get("fails") and self.job["attempt"] == 1:
            status, _ = self.post("fail", {"lease": self.job["lease"], "error": "as it was asked to"})
        else:
            status, _ = self.post("complete", {"lease": self.job["lease"]})
        if status == 409:
            self.ended()

    def work(self, seconds: float) -> bool:
        """Renews the lease for `seconds`. Returns whether it is still held."""
        done_at = time.monotonic() + seconds
        while time.monotonic() < done_at:
            time.sleep(min(0.5, seconds))
            asked_at = time.monotonic()
            _, renewed = self.post("renew", {"leases": [self.job["lease"]]})
            if renewed["ended"]:
                self.ended()
                return False
            self.held_until = asked_at + self.lease
        return True

    def ended(self) -> None:
        if time.monotonic() < self.held_until:
            append("ended-early", self.job["id"])

    def post(self, operation: str, body: dict) -> tuple:
        path = f"/v1/work/{operation}"
        status, response = wait(f"a response to {path}", lambda: try_post(random.choice(self.ports), path, body, timeout=1))
        assert status in (200, 204, 409), f"{path}: {response}"
        return status, response


def exit_on_error(error) -> None:
    threading.__excepthook__(error)
    os._exit(1)


def main() -> None:
    claim_ports, ports = json.loads(sys.argv[1])
    threading.excepthook = exit_on_error
    running = []
    while True:
        time.sleep(0.05)
        running = [thread for thread in running if thread.is_alive()]
        if len(running) == SLOTS:
            continue
        claim = {"types": ["remote", "remote_once"], "max": SLOTS - len(running), "worker": f"drill-{os.getpid()}"}
        asked_at = time.monotonic()
        answer = try_post(random.choice(claim_ports), "/v1/work/claim?wait=500ms", claim)
        if answer is None:
            continue
        status, claimed = answer
        assert status == 200, claimed
        for job in claimed["jobs"]:
            thread = threading.Thread(target=Attempt(job, asked_at, ports).run, daemon=True)
            thread.start()
            running.append(thread)


if __name__ == "__main__":
    main()
