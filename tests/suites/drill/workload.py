"""Jobs for the test guest `steps` that use the queue's features in combination."""

import contextlib
import http.client
import itertools
import json
import random
import time

from waiting import TIMEOUT, wait

MAX_RUNNING = 3
HANDLER = """
plugin = "steps.wasm"
max_attempts = 1000
dirs = [{ host = "effects", guest = "/effects", write = true }]
"""
JOB_TYPES = f"""
[defaults]
backoff = {{ base = "0s", max = "0s" }}
[jobs.plain]
{HANDLER}
[jobs.saga]
enqueue = ["plain", "limited"]
{HANDLER}
[jobs.waiter]
enqueue = ["plain"]
{HANDLER}
[jobs.limited]
max_running = {MAX_RUNNING}
rate = "20/1s"
per_group = {{ max_running = 1 }}
{HANDLER}
"""


def effect(name: str) -> dict:
    return {"op": "run", "name": name, "to": "/effects/all", "ms": 50}


def job(name: str, type: str = "plain", **options) -> dict:
    return {"type": type, "payload": [effect(name)], **options}


class Workload:
    """Enqueues work, and records what must and must not happen."""

    def __init__(self, database, daemons: list, seed: int, idempotent: bool = True):
        self.database, self.daemons, self.random = database, daemons, random.Random(seed)
        self.idempotent = idempotent
        self.numbers = itertools.count()
        self.required, self.forbidden = set(), set()
        # Pairs of names: the first must run before the second.
        self.ordered = []
        # Names by job id, of work that must run unless its job expires.
        self.perishable = {}
        # The latest name for each debounced key.
        self.latest = {}
        # The outcomes that the wait of each job may have, by job id.
        self.outcomes = {}
        # Names by job id, of work that must never start twice, even if that leaves its job dead.
        self.at_most_once = {}
        # The ids of the jobs that crash their external worker.
        self.poison = set()
        self.resent = 0

    def request(self, method: str, path: str, body, accepted=(200, 201)):
        """Sends a request to one daemon after another until one gives a definite response."""
        headers = {"Content-Type": "application/json"}
        if self.idempotent:
            headers["Idempotency-Key"] = str(next(self.numbers))

        def send():
            connection = http.client.HTTPConnection("127.0.0.1", self.random.choice(self.daemons).port, timeout=TIMEOUT)
            with contextlib.closing(connection), contextlib.suppress(ConnectionError, http.client.HTTPException):
                connection.request(method, path, json.dumps(body), headers)
                response = connection.getresponse()
                text = response.read()
                if response.status < 500:
                    assert response.status in accepted, f"{method} {path}: {text}"
                    return [json.loads(text)]
            self.resent += 1

        return wait(f"a response to {path}", send)[0]

    def enqueue(self, job: dict) -> str:
        return self.request("POST", "/v1/jobs", job)["id"]

    def produce(self) -> None:
        kinds = [self.chain, self.saga, self.grouped, self.unique, self.retried, self.edited, self.expiring, self.paused]
        kind = self.random.choice([*kinds, self.approved, self.raced, self.joined])
        kind(f"{kind.__name__}-{next(self.numbers)}")

    def chain(self, name: str) -> None:
        left, right, last = names = [f"{name}-{part}" for part in ("left", "right", "last")]
        jobs = [job(left, ref="left"), job(right, "limited", ref="right"), job(last, after=["left", "right"])]
        self.request("POST", "/v1/jobs/bulk", jobs)
        self.required.update(names)
        self.ordered += [(left, last), (right, last)]

    def saga(self, name: str) -> None:
        first, inside, outside, last = names = [f"{name}-{part}" for part in ("first", "inside", "outside", "last")]
        operations = [
            effect(first),
            {"op": "step", "name": "mail", "ops": [{"op": "enqueue", **job(inside, "limited")}, {"op": "sleep", "ms": 50}]},
            {"op": "enqueue", **job(outside)},
            {"op": "snooze", "name": "nap"},
            {"op": "fail", "attempt": 1},
            effect(last),
        ]
        self.enqueue({"type": "saga", "payload": operations})
        self.required.update(names)
        self.ordered += [(first, inside), (last, outside)]

    def grouped(self, name: str) -> None:
        self.enqueue(job(name, "limited", group=self.random.choice("abc"), priority=self.random.randrange(3)))
        self.required.add(name)

    def unique(self, name: str) -> None:
        for _ in range(2):
            self.enqueue(job(name, key=name, unique_for="1m"))
        self.required.add(name)

    def retried(self, name: str) -> None:
        parent = self.enqueue(job(name))
        self.enqueue(job(f"{name}-child", after=[parent]))
        for action in ("cancel", "retry"):
            self.request("POST", f"/v1/jobs/{parent}/{action}", {}, accepted=(200, 409))
        self.required.update([name, f"{name}-child"])
        self.ordered.append((name, f"{name}-child"))

    def edited(self, name: str) -> None:
        id = self.enqueue(job(f"{name}-draft", **{"in": "1h"}))
        self.request("PATCH", f"/v1/jobs/{id}", {"payload": [effect(name)], "in": "0s"}, accepted=(200, 409))
        self.required.add(name)
        self.forbidden.add(f"{name}-draft")

    def expiring(self, name: str) -> None:
        self.perishable[self.enqueue(job(name, "limited", start_within="1s"))] = name

    def paused(self, _name: str) -> None:
        self.request("POST", "/v1/types/limited/pause", {"for_ms": 1000})
        self.request("POST", "/v1/types/limited/resume", {}, accepted=(200, 404, 409))

    def approved(self, name: str) -> None:
        """A job without a timeout, so a lost wake-up leaves it stuck. Its signal comes before, during or after its first attempt."""
        id = self.enqueue({"type": "waiter", "key": name, "payload": [{"op": "signal", "name": "go"}, effect(name)]})
        time.sleep(self.random.random() ** 3)
        if recipient := self.random.choice([{"id": id}, {"type": "waiter", "key": name}, None]):
            # A request that is sent again can find the job finished.
            self.request("POST", "/v1/signals", {**recipient, "name": "go", "value": 1}, accepted=(200, 404, 409))
        else:
            insert = f"INSERT INTO jobs__signals (seq, name, value) VALUES ((SELECT seq FROM jobs WHERE id = '{id}'), 'go'"
            self.database.hold(f"{insert}, '0')", self.random.random() / 2, "ROLLBACK")
            self.database.hold(f"{insert}, '1')", self.random.random() / 2, "COMMIT")
        self.required.add(name)
        self.outcomes[id] = {"1"}

    def raced(self, name: str) -> None:
        """A signal that is sent at about the time of its deadline. The handler must see what the sender was told."""
        operations = [{"op": "signal", "name": "go", "timeout_ms": 300}, effect(name), {"op": "sleep", "ms": 300}]
        id = self.enqueue({"type": "waiter", "priority": 1, "payload": operations})
        time.sleep(self.random.uniform(0.2, 0.7))
        response = self.request("POST", "/v1/signals", {"id": id, "name": "go", "value": 1}, accepted=(200, 409))
        self.required.add(name)
        self.outcomes[id] = {None: {"1"}, "signal_timed_out": {"timed out"}, "job_finished": {"1", "timed out"}}[response.get("code")]

    def joined(self, name: str) -> None:
        children = [f"{name}-{number}" for number in range(3)]
        spawn = {"op": "spawn", "name": "spawn", "type": "plain", "payloads": [[effect(child)] for child in children]}
        self.enqueue({"type": "waiter", "payload": [spawn, {"op": "join", "name": "join"}, effect(name)]})
        self.required.update([name, *children])
        self.ordered += [(child, name) for child in children]

    def once(self) -> None:
        name = f"once-{next(self.numbers)}"
        local = {"type": "once", "payload": [{**effect(name), "ms": 400}]}
        remote = {"type": "remote_once", "payload": self.remote_payload(name)}
        self.at_most_once[self.enqueue(self.random.choice([local, remote]))] = name

    def remote(self) -> None:
        name = f"remote-{next(self.numbers)}"
        self.enqueue({"type": "remote", "payload": self.remote_payload(name)})
        self.required.add(name)

    def remote_payload(self, name: str) -> dict:
        return {"name": name, "seconds": 3 * self.random.random() ** 3, "fails": self.random.random() < 0.2}

    def crash_worker(self) -> None:
        payload = {"name": f"poison-{next(self.numbers)}", "seconds": 0, "crashes": True}
        self.poison.add(self.enqueue({"type": "remote", "payload": payload, "max_attempts": 2}))

    def debounce(self) -> None:
        key, name = self.random.choice("xyz"), f"debounce-{next(self.numbers)}"
        self.enqueue(job(name, key=key, replace=True, **{"in": "200ms"}))
        self.latest[key] = name

    def transact(self) -> None:
        """Inserts jobs as an application would. One holds a key that `contend` also asks for, and one has a running parent."""
        name, end = f"sql-{next(self.numbers)}", self.random.choice(["COMMIT", "COMMIT", "ROLLBACK"])
        sql = f"""
            INSERT INTO jobs (type, payload, unique_key) VALUES ('plain', '[]', 'contended') ON CONFLICT DO NOTHING;
            INSERT INTO jobs (id, type, payload) VALUES ('{name}', 'plain', '{json.dumps([effect(name)])}');
            INSERT INTO jobs__after (seq, parent, any_end) SELECT child.seq, parent.seq, true FROM jobs AS child, jobs AS parent
            WHERE child.id = '{name}' AND parent.status = 'running' AND parent.type = 'saga' LIMIT 1"""
        self.database.hold(sql, self.random.random(), end)
        (self.required if end == "COMMIT" else self.forbidden).add(name)

    def contend(self) -> None:
        self.enqueue({"type": "plain", "payload": [], "key": "contended"})
