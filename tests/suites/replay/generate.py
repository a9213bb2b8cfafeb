"""Generates random workflows that are certain to end.

A workflow is a tree of JSON objects. Each has a `kind` and a unique `name`, and these fields:

    step       verdicts: what happens in each of its runs, where the last one repeats; tries, which may be null;
               is_once; ms: how long its work takes; bytes: how much it downloads;
               body: the steps inside it, which run before its own work, or null
    sleep      ms
    signal     sent_after_ms and timeout_ms, either of which may be null
    children   dies: for each child, whether it dies
    sequence   parts
    loop       times, body. The names inside get the suffix `.0`, `.1` and so on.
    try        body, catch, rethrows
    all        parts; slots: how many of them a limiter lets run at once, or null; is_group: whether Python uses a task
               group instead of `gather`
    race       parts
    pause      body, which follows I/O outside steps; uses: `request` or `timer`
    timer      body, which races with the language's own timer; ms
    unawaited  body, which follows a sleep that nothing awaits
    change     old, new; cause: `patched`, `deployment` or `read`, as in `Twist`
"""

import enum
import itertools
import random
from collections.abc import Iterator
from dataclasses import dataclass, replace

# A wait of this length can only lose.
DAY_MS = 86_400_000

MAX_DEPTH = 3

# The limits of an attempt, which a long workflow exceeds. Each of its steps stays far below half of them.
TIMEOUT_MS = 12_000
MAX_TRANSFER = 4_000_000

# The fields that hold a single node.
NODE_FIELDS = ("body", "catch", "old", "new")


class Twist(enum.StrEnum):
    """An unusual feature of a workflow. A workflow has at most one twist, so that an error has only one explanation."""

    NONE = "none"
    # The new version replaces a part, and asks `patched` whether to use the new one.
    PATCHED = "patched"
    # The new version simply replaces a part, against rule 1.
    DEPLOYMENT = "deployment"
    # A part depends on a value that is read outside steps and keeps changing, against rule 1.
    READ = "read"
    # The language's timer limits a part, against rule 4.
    TIMER = "timer"
    # I/O outside steps precedes a part. That is against rule 4 if a step or wait is pending meanwhile.
    PAUSE = "pause"
    # A sleep lacks its `await`, against rule 5.
    UNAWAITED = "unawaited"


CHANGES = (Twist.PATCHED, Twist.DEPLOYMENT, Twist.READ)


@dataclass(frozen=True)
class Program:
    workflow: dict
    twist: Twist
    # The job's own timeout, if it is meant to exceed that.
    timeout_ms: int | None


@dataclass(frozen=True)
class Place:
    depth: int = 0
    # Whether another branch is certain to end a wait here.
    may_block: bool = False
    # Whether a `try` is waiting for a failure from here.
    is_in_try: bool = False
    is_in_step: bool = False


class Generator:
    def __init__(self, seed: int):
        self.random = random.Random(seed)
        self.numbers = itertools.count()

    def program(self) -> Program:
        parts = self.nodes(Place())
        if self.chance(0.2):
            parts.append(self.saga())
        workflow = self.named("sequence", parts=parts)

        twist = self.random.choices(list(Twist), weights=[50, 14, 10, 8, 4, 11, 3])[0]
        self.add_twist(workflow, twist)

        if twist in CHANGES or self.chance(0.3):
            # This suspends the job, so that its whole history is replayed.
            parts.append(self.named("sleep", ms=100))
        if self.chance(0.1):
            # Nothing is pending after the first step, so this pause keeps the rules.
            parts[:1] = [self.plain_step(["ok"]), self.pause(parts[0])]

        limit = self.random.choices([None, "transfer", "time"], weights=[80, 15, 5])[0]
        if limit is not None:
            parts.insert(self.random.randint(0, len(parts)), self.long_loop(limit))
        return Program(workflow, twist, timeout_ms=TIMEOUT_MS if limit == "time" else None)

    def long_loop(self, limit: str) -> dict:
        """Returns healthy steps that together use more than an attempt has of this limit."""
        if limit == "time":
            return self.named("loop", times=20, body=self.plain_step(["ok"]) | {"ms": TIMEOUT_MS // 18})
        body = self.plain_step(["ok"]) | {"ms": 0, "bytes": MAX_TRANSFER // 5}
        return self.named("loop", times=6, body=body)

    def add_twist(self, workflow: dict, twist: Twist) -> None:
        is_at_top = twist == Twist.UNAWAITED or self.chance(0.3)
        if is_at_top:
            holder = workflow["parts"]
            key = self.random.randrange(len(holder))
        else:
            holder, key = self.random.choice(list(places_outside_steps(workflow)))

        node = holder[key]
        match twist:
            case Twist.PATCHED | Twist.DEPLOYMENT | Twist.READ:
                # A part without steps would end in the same turn as its rivals, so only the top level gets one.
                is_removed = is_at_top and self.chance(0.5)
                new = self.named("sequence", parts=[]) if is_removed else self.node(Place(depth=2))
                holder[key] = self.named("change", old=node, new=new, cause=twist)
            case Twist.TIMER:
                holder[key] = self.named("timer", body=node, ms=self.random.choice([20, 400, DAY_MS]))
            case Twist.PAUSE:
                holder[key] = self.pause(node)
            case Twist.UNAWAITED:
                holder[key] = self.named("unawaited", body=node)

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def named(self, kind: str, **fields) -> dict:
        return {"kind": kind, "name": f"{kind}{next(self.numbers)}", **fields}

    def node(self, place: Place) -> dict:
        leaves = [self.step] * 6
        branches = [self.sequence, self.loop, self.try_, self.try_, self.all, self.limited, self.race, self.race]
        if not place.is_in_step:
            leaves += [self.sleep, self.sleep, self.signal, self.signal, self.children]
            branches += [self.timeout]
        if self.random.random() * MAX_DEPTH < place.depth + 0.3:
            return self.random.choice(leaves)(place)
        return self.random.choice([*branches, self.outer_step])(replace(place, depth=place.depth + 1))

    def nodes(self, place: Place) -> list[dict]:
        return [self.node(place) for _ in range(self.random.randint(2, 3))]

    def short_ms(self) -> int:
        return self.random.choice([0, 20, 100, 400, 1500])

    def plain_step(self, verdicts: list[str], tries: int | None = None) -> dict:
        ms = self.random.choice([0, 0, 20, 150])
        return self.named("step", verdicts=verdicts, tries=tries, is_once=False, ms=ms, bytes=0, body=None)

    def setbacks(self) -> list[str]:
        """Returns verdicts after which a step is tried again, if it has tries left."""
        return self.random.choices(["error", "error", "retry-after", "snooze"], k=self.random.randint(1, 2))

    def step(self, place: Place) -> dict:
        if self.chance(0.5 if place.is_in_try else 0.03):
            return self.failing_step()
        if self.chance(0.75):
            return self.plain_step(["ok"]) | {"is_once": self.chance(0.03)}
        verdicts = [*self.setbacks(), "ok"]
        # With exactly enough tries, the step fails if anything else is counted as one.
        needed = len(verdicts) - verdicts.count("snooze")
        return self.plain_step(verdicts, self.random.choice([None, needed]))

    def failing_step(self) -> dict:
        """Returns a step whose failure is final. Most such steps would succeed if they were wrongly tried again."""
        if self.chance(0.3):
            return self.plain_step(self.random.choice([["fatal", "ok"], ["error", "fatal", "ok"], ["fatal"]]))
        if self.chance(0.15):
            return self.plain_step(["error", "ok"]) | {"is_once": True}
        verdicts = [*self.setbacks(), "error"]
        tries = len(verdicts) - verdicts.count("snooze")
        # After a manual retry, the step needs its tries again.
        return self.plain_step(verdicts + self.random.choice([["ok"], ["error", "ok"], []]), tries)

    def outer_step(self, place: Place) -> dict:
        body = self.node(replace(place, is_in_step=True, may_block=False))
        return self.step(place) | {"is_once": False, "body": body}

    def sleep(self, place: Place) -> dict:
        blocks = place.may_block and self.chance(0.5)
        return self.named("sleep", ms=DAY_MS if blocks else self.short_ms())

    def signal(self, place: Place) -> dict:
        is_sent = self.chance(0.6)
        needs_timeout = not is_sent and not place.may_block
        has_timeout = needs_timeout or self.chance(0.3)
        return self.named(
            "signal",
            sent_after_ms=self.random.randint(0, 3000) if is_sent else None,
            timeout_ms=self.short_ms() if has_timeout else None,
        )

    def children(self, _place: Place) -> dict:
        return self.named("children", dies=[self.chance(0.2) for _ in range(self.random.randint(1, 3))])

    def sequence(self, place: Place) -> dict:
        return self.named("sequence", parts=self.nodes(place))

    def loop(self, place: Place) -> dict:
        return self.named("loop", times=2, body=self.node(place))

    def try_(self, place: Place) -> dict:
        body = self.node(replace(place, is_in_try=True))
        return self.named("try", body=body, catch=self.node(place), rethrows=self.chance(0.15))

    def saga(self) -> dict:
        """Returns a failure that kills the job. A manual retry repeats the step only if nothing has compensated it."""
        body = self.failing_step()
        if self.chance(0.5):
            parts = [body, self.node(Place(depth=1))]
            body = self.named("all", parts=parts, slots=None, is_group=self.chance(0.5))
        if self.chance(0.2):
            body = self.plain_step(["ok"]) | {"body": self.failing_step()}
        if self.chance(0.5):
            return body
        return self.named("try", body=body, catch=self.node(Place(depth=2)), rethrows=True)

    def all(self, place: Place) -> dict:
        return self.named("all", parts=self.nodes(place), slots=None, is_group=self.chance(0.5))

    def limited(self, place: Place) -> dict:
        inner = replace(place, depth=place.depth + 1)
        parts = [self.node(inner) for _ in range(self.random.randint(3, 5))]
        return self.named("all", parts=parts, slots=self.random.randint(1, 3), is_group=self.chance(0.5))

    def race(self, place: Place) -> dict:
        parts = [self.node(replace(place, may_block=True)) for _ in range(self.random.randint(1, 2))]
        parts.append(self.node(place))
        self.random.shuffle(parts)
        return self.named("race", parts=parts)

    def timeout(self, place: Place) -> dict:
        if self.chance(0.3):
            parts = [self.node(place), self.named("sleep", ms=DAY_MS)]
        else:
            parts = [self.node(replace(place, may_block=True)), self.named("sleep", ms=self.short_ms())]
        return self.named("race", parts=parts)

    def pause(self, body: dict) -> dict:
        return self.named("pause", body=body, uses=self.random.choice(["request", "request", "timer"]))


def places_outside_steps(node: dict) -> Iterator[tuple[dict | list, str | int]]:
    """Yields the holder and the key of each node below `node`, except those inside steps."""
    if node["kind"] == "step":
        return
    places = [(node["parts"], index) for index in range(len(node.get("parts", [])))]
    places += [(node, field) for field in NODE_FIELDS if field in node]
    for holder, key in places:
        yield holder, key
        yield from places_outside_steps(holder[key])


def nodes_by_name(node: dict, suffix: str = "") -> Iterator[tuple[str, dict]]:
    """Yields every node with the name that it has in a run."""
    yield node["name"] + suffix, node
    if node["kind"] == "loop":
        for index in range(node["times"]):
            yield from nodes_by_name(node["body"], f"{suffix}.{index}")
        return
    for part in node.get("parts", []):
        yield from nodes_by_name(part, suffix)
    for field in NODE_FIELDS:
        if node.get(field) is not None:
            yield from nodes_by_name(node[field], suffix)
