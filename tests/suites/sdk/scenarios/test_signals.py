"""Sending signals over HTTP. Python sends them in the same way from both clients."""

import json
from typing import Any

from . import proxy as faults
from .proxy import IMPOSTORS, TRANSIENT
from .scenario import Scenario


class PythonSignals(Scenario):
    def send(self, job: object, name: str = "go", value: object = None, timeout: str = "10m") -> Any:
        arguments = {"job": job, "name": name, "value": json.dumps(value)}
        return self.adapter.start("signal", url=self.proxy.url, timeout=timeout, **arguments)()

    def stored(self) -> dict[str, str]:
        return {name: value for name, value in self.query("SELECT name, value FROM jobs__signals")}

    def test_a_repeat_is_a_duplicate_and_another_value_is_refused(self) -> None:
        id = self.add(key="order-1")
        value = [{"$integer": "9007199254740993"}, "é"]
        first = self.send({"type": "work", "key": "order-1"}, value=value)
        self.assertEqual(first, {"id": id, "name": "go", "duplicate": False})
        self.assertEqual(self.send(id, value=value), {**first, "duplicate": True})
        self.assertEqual(self.send(id, value="second")["error"], "ConflictingSignal")
        self.assertEqual(self.stored(), {"go": '[9007199254740993,"é"]'})

    def test_each_refusal_has_its_own_error(self) -> None:
        cancelled, full = self.add(), self.add()
        self.daemon.client.cancel(cancelled)
        for n in range(100):
            self.daemon.client.send_signal(full, f"signal-{n}")
        refusals = [
            ("NotFound", self.send("missing")),
            ("NotFound", self.send({"type": "work", "key": "missing"})),
            ("JobFinished", self.send(cancelled)),
            ("TooManySignals", self.send(full)),
            ("BadRequest", self.send(full, name="")),
            ("TooLarge", self.send(full, value={"$text": 256 * 1024})),
        ]
        for error, outcome in refusals:
            self.assertEqual((outcome["error"], outcome["may_have_been_added"]), (error, False))
        self.assertNotIn("go", self.stored())

    def test_a_signal_survives_every_transient_fault(self) -> None:
        id = self.add()
        for name, fault in TRANSIENT.items():
            self.proxy.once("/v1/signals", fault)
            self.assertEqual(self.send(id, name).get("id"), id, name)
        self.assertEqual(self.stored().keys(), TRANSIENT.keys())

    def test_a_response_from_elsewhere_is_not_a_delivery(self) -> None:
        id = self.add()
        for name, fault in IMPOSTORS.items():
            self.proxy.once("/v1/signals", fault)
            # The client either reports an unknown outcome, or retries and reaches the daemon.
            self.assertTrue(self.send(id, name).get("may_have_been_added") or name in self.stored(), name)

    def test_a_refusal_after_a_lost_response_leaves_the_outcome_open(self) -> None:
        id = self.add(key="k")
        cancel = faults.delay_request(lambda: self.daemon.client.cancel(id))
        self.proxy.once("/v1/signals", faults.cut_after_commit, cancel)
        outcome = self.send({"type": "work", "key": "k"})
        self.assertEqual((outcome["error"], outcome["may_have_been_added"]), ("NotFound", True))


class NodeSignals(PythonSignals):
    language = "node"


class GoSignals(PythonSignals):
    language = "go"
