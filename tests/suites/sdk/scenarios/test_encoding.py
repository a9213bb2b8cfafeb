"""The JSON that the two clients exchange."""

import json

from .scenario import Scenario, call

# Each native value, and the JSON that both clients must store for it.
VALUES: list[tuple[object, str]] = [
    ({"$instant": "2030-01-02T13:00:00+01:00"}, '"2030-01-02T12:00:00.000Z"'),
    ({"$instant": "0987-01-02T12:00:00.250Z"}, '"0987-01-02T12:00:00.250Z"'),
    ({"$date": "2030-01-02"}, '"2030-01-02"'),
    ({"$decimal": "1234567890123456789.10"}, '"1234567890123456789.10"'),
    ({"$uuid": "0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10"}, '"0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10"'),
    ({"$integer": "1234567890123456789"}, "1234567890123456789"),
    ({"$integer": "-9007199254740993"}, "-9007199254740993"),
    ({"$integer": "1" + "0" * 40}, "1" + "0" * 40),
    ([9007199254740991, 0.1, -1.5e300], "[9007199254740991,0.1,-1.5e+300]"),
    ("José 日本 🎉 \u2028", '"José 日本 🎉 \u2028"'),
    ('"\\/\n\0\x7f', r'"\"\\/\n\u0000' + '\x7f"'),
    ("a lone \ud800", r'"a lone \ud800"'),
    ({"é": [None, True, {}], "__proto__": {"a": 1}}, '{"é":[null,true,{}],"__proto__":{"a":1}}'),
]
NATIVE = [native for native, _ in VALUES]
STORED = f"[{','.join(stored for _, stored in VALUES)}]"


class Encoding(Scenario):
    def test_both_clients_store_the_same_json_and_read_each_others(self) -> None:
        adapters = {"python": self.adapter, "node": self.new_adapter("node")}
        self.start_worker(adapters["python"], types=["work"])
        self.start_worker(adapters["node"], types=["other"])
        payload = {"script": [["note", "read"]], "value": NATIVE}
        for writer, reader, type in (("node", "python", "work"), ("python", "node", "other")):
            with self.subTest(writer=writer):
                start, url = adapters[writer].start, self.proxy.url
                [outcome] = start("enqueue", url=url, timeout="10m", calls=[call(payload, type)])()
                job = self.ended(outcome["id"])
                self.assertEqual(job["payload"], f'{{"script":[["note","read"]],"value":{STORED}}}')
                self.assertEqual(json.loads(adapters[reader].wait_for(note="read")[0]["value"]), json.loads(STORED))
                self.assertEqual(job["result"], STORED)
                self.assertEqual(json.loads(start("get", url=url, id=job["id"])()), json.loads(STORED))

    def test_a_transaction_stores_the_same_json(self) -> None:
        arguments = {"url": self.proxy.url, "timeout": "10m", "database": str(self.daemon.directory / "jobq.db")}
        for adapter in (self.adapter, self.new_adapter("node")):
            adapter.start("transaction", payload=json.dumps(NATIVE), use_connection=True, end="COMMIT", **arguments)()
        self.assertEqual([payload for (payload,) in self.query("SELECT payload FROM jobs")], [STORED] * 2)

    def test_both_clients_refuse_what_json_would_damage(self) -> None:
        calls = [call({"items": [0, {"$float": bad}]}) for bad in ("NaN", "Infinity")]
        for adapter in (self.adapter, self.new_adapter("node")):
            for outcome in adapter.start("enqueue", url=self.proxy.url, timeout="10m", calls=calls)():
                self.assertIn("payload.items[1]", outcome["message"])
        self.assertEqual(self.proxy.paths, [])
