"""Generates random workflows that are certain to finish.

A workflow is a tree of JSON objects. Each has a `kind` and a unique `name`, and these fields:

    step      throws: `never`, `once` or `always`; ms: how long its work takes; prepares: whether a request precedes it
    sleep     ms
    signal    sent_after_ms and timeout_ms, either of which may be null
    children  dies: for each child, whether it dies
    sequence  parts
    loop      times, body. The names inside get the suffix `.0`, `.1` and so on.
    try       body, catch, rethrows
    all       parts; is_group: whether Python uses a task group instead of `gather`
    race      parts
    timeout   body, ms. It uses the language's own timer.
"""

import itertools
import random
from collections.abc import Iterator
from dataclasses import dataclass, replace

# A wait of this length can only lose.
DAY_MS = 86_400_000

MAX_DEPTH = 3


@dataclass(frozen=True)
class Place:
    depth: int = 0
    # Whether another branch or a timeout is certain to end a wait here.
    may_block: bool = False
    # Whether a `try` is certain to swallow an error from here.
    is_caught: bool = False


class Generator:
    def __init__(self, seed: int):
        self.random = random.Random(seed)
        self.numbers = itertools.count()

    def workflow(self) -> dict:
        parts = [self.node(Place()) for _ in range(self.random.randint(2, 3))]
        # The last step reports the whole path.
        return self.named("sequence", parts=[*parts, self.named("step", throws="never", ms=0, prepares=False)])

    def named(self, kind: str, **fields) -> dict:
        return {"kind": kind, "name": f"{kind}{next(self.numbers)}", **fields}

    def node(self, place: Place) -> dict:
        leaves = [self.step] * 5 + [self.sleep] * 2 + [self.signal] * 2 + [self.children]
        branches = [self.sequence, self.loop, self.try_, self.try_, self.all, self.race, self.race, self.timeout]
        if self.random.random() * MAX_DEPTH < place.depth + 0.3:
            return self.random.choice(leaves)(place)
        return self.random.choice(branches)(replace(place, depth=place.depth + 1))

    def nodes(self, place: Place) -> list[dict]:
        return [self.node(place) for _ in range(self.random.randint(2, 3))]

    def short_ms(self) -> int:
        return self.random.choice([0, 20, 100, 400, 1500])

    def step(self, place: Place) -> dict:
        choices = ["never", "once", "always"] if place.is_caught else ["never"] * 5 + ["once"]
        ms = self.random.choice([0, 0, 20, 150])
        return self.named("step", throws=self.random.choice(choices), ms=ms, prepares=self.random.random() < 0.15)

    def sleep(self, place: Place) -> dict:
        blocks = place.may_block and self.random.random() < 0.5
        return self.named("sleep", ms=DAY_MS if blocks else self.short_ms())

    def signal(self, place: Place) -> dict:
        is_sent = self.random.random() < 0.6
        needs_timeout = not is_sent and not place.may_block
        has_timeout = needs_timeout or self.random.random() < 0.3
        return self.named(
            "signal",
            sent_after_ms=self.random.randint(0, 3000) if is_sent else None,
            timeout_ms=self.short_ms() if has_timeout else None,
        )

    def children(self, _place: Place) -> dict:
        return self.named("children", dies=[self.random.random() < 0.2 for _ in range(self.random.randint(1, 3))])

    def sequence(self, place: Place) -> dict:
        return self.named("sequence", parts=self.nodes(place))

    def loop(self, place: Place) -> dict:
        return self.named("loop", times=self.random.randint(2, 3), body=self.node(place))

    def try_(self, place: Place) -> dict:
        rethrows = self.random.random() < 0.3
        body = self.node(replace(place, is_caught=place.is_caught or not rethrows))
        return self.named("try", body=body, catch=self.node(place), rethrows=rethrows)

    def all(self, place: Place) -> dict:
        return self.named("all", parts=self.nodes(place), is_group=self.random.random() < 0.5)

    def race(self, place: Place) -> dict:
        parts = [self.node(replace(place, may_block=True)) for _ in range(self.random.randint(1, 2))]
        parts.append(self.node(place))
        self.random.shuffle(parts)
        return self.named("race", parts=parts)

    def timeout(self, place: Place) -> dict:
        if self.random.random() < 0.3:
            return self.named("timeout", body=self.node(place), ms=DAY_MS)
        return self.named("timeout", body=self.node(replace(place, may_block=True)), ms=self.short_ms() + 20)


def nodes_by_name(node: dict, suffix: str = "") -> Iterator[tuple[str, dict]]:
    """Yields every node with the name that it has in a run."""
    yield node["name"] + suffix, node
    if node["kind"] == "loop":
        for index in range(node["times"]):
            yield from nodes_by_name(node["body"], f"{suffix}.{index}")
        return
    for part in [*node.get("parts", []), *(node[key] for key in ("body", "catch") if key in node)]:
        yield from nodes_by_name(part, suffix)
