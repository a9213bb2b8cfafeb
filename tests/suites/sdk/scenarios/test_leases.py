"""Attempts that are lost, and daemons that restart."""

import signal

from tests.daemon import wait_until

from . import proxy as faults
from .scenario import Scenario, call, value


class PythonLeases(Scenario):
    lease = "3s"

    def test_a_job_whose_claim_is_lost_runs_again(self) -> None:
        self.proxy.once("/v1/work/claim", faults.cut_mid_response)
        id = self.add(["note", "ran"], max_attempts=100)
        self.start_worker()
        outcomes = self.outcomes(id)
        self.assertEqual((outcomes[0], outcomes[-1]), ("lost", "completed"))

    def test_a_worker_that_has_lost_its_lease_cannot_complete_the_job(self) -> None:
        self.proxy.always("/v1/work/renew", faults.early(200))
        stale = [["note", "stale"], ["wait", "replaced"], ["catch", [["step", "s", [["note", "ran"]]]]], value("stale")]
        id = self.add(value("fresh"), ["first_attempt", stale], max_attempts=100)
        self.start_worker(concurrency=1)
        self.adapter.wait_for(note="stale")
        wait_until("the lease has expired", lambda: self.daemon.client.get(id).attempts == 1)
        self.proxy.always("/v1/work/renew", faults.relay)
        self.adapter.open("replaced")
        self.assertEqual((self.ended(id)["result"], self.notes("ran", id)), ('"fresh"', []))

    def test_all_work_is_done_although_the_daemon_restarts(self) -> None:
        self.start_worker()
        script = [["step", "once", [["note", "ran"], ["enqueue", "other"]]], value("done")]
        ids = []
        for round, stop in enumerate((signal.SIGKILL, signal.SIGTERM)):
            reply = self.start_enqueue([call({"script": script}, max_attempts=100)] * 60)
            self.adapter.wait_for(60 * round + 10, note="ran")
            self.daemon.process.send_signal(stop)
            self.daemon.process.wait()
            self.daemon.start()
            ids += [outcome["id"] for outcome in reply()]
        self.assertCountEqual([id for (id,) in self.query("SELECT id FROM jobs WHERE type = 'work'")], ids)
        for id in ids:
            self.assertEqual((self.ended(id)["result"], self.follow_ups(id)), ('"done"', 1))
            # A lease can expire in the middle of a step. The next attempt is then told that it may be repeating it.
            counts = [note["interrupted"] for note in self.notes("ran", id)]
            self.assertTrue(counts and len(set(counts)) == len(counts), counts)


class NodeLeases(PythonLeases):
    language = "node"
