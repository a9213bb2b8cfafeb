"""The reference interpreter, which runs a workflow straight through, without storage, suspensions or crashes.

A *path* is the list of what a handler has seen, as `[name, outcome]`. The steps inside a step have a path of their own.
Timing decides which pending step or wait ends next, so the interpreter takes that from the path that it checks.
Everything else follows from the workflow. `Tries` says how a single step gets to its outcome.
"""

import collections
from collections.abc import Callable
from dataclasses import dataclass, field

from generate import DAY_MS

Path = list[list[str]]

# Called when a node ends, with the name of the step whose failure it throws, or with None.
Done = Callable[[str | None], None]


class Impossible(Exception):
    """No run of the workflow takes this path."""


def is_failure(outcome: str) -> bool:
    """Whether the outcome, such as `error step3 #2`, reaches the handler as a `StepFailed`."""
    return outcome.startswith(("error ", "fatal ", "retry-after "))


@dataclass(frozen=True)
class Tries:
    """Rule 2: the state of one step."""

    used: int = 0
    # The value or the final failure. The step must not run once it has one.
    outcome: str | None = None

    def after(self, outcome: str, allowed: int) -> "Tries":
        """Returns the state after a run with this outcome has been stored."""
        if outcome.startswith("snooze "):
            return self
        if outcome.startswith(("ok ", "fatal ")) or self.used + 1 == allowed:
            return Tries(outcome=outcome)
        return Tries(used=self.used + 1)


@dataclass
class Branch:
    parent: "Branch | None" = None
    suffix: str = ""
    was_cancelled: bool = False

    def fork(self, suffix: str = "") -> "Branch":
        return Branch(self, self.suffix + suffix)

    def is_cancelled(self) -> bool:
        return self.was_cancelled or (self.parent is not None and self.parent.is_cancelled())


@dataclass
class Pending:
    branch: Branch
    is_allowed: Callable[[str], bool]
    resume: Callable[[str], None]


@dataclass
class Interpreter:
    # Whether the losers of a race, and the rest of a failed task group, are cancelled, as in Python.
    cancels: bool
    # For each `change` that the handler has decided, `old` or `new`.
    choices: dict[str, str]
    path: Path = field(default_factory=list)
    pending: dict[str, Pending] = field(default_factory=dict)
    # For each step and wait that the run has reached, the length of the path at that moment.
    reached: dict[str, int] = field(default_factory=dict)
    has_ended: bool = False
    # The step whose failure has ended the run.
    failed_step: str | None = None

    def follow(self, node: dict, suffix: str, path: Path) -> None:
        self.start(node, Branch(suffix=suffix), self.finish)
        while len(self.path) < len(path):
            name, outcome = path[len(self.path)]
            if not self.awaits(name) or not self.pending[name].is_allowed(outcome):
                raise Impossible(f"`{name}` can't be `{outcome}` after {self.path}")
            self.path.append([name, outcome])
            self.pending.pop(name).resume(outcome)
        if self.path != path:
            raise Impossible(f"the path is {path}, but should be {self.path}")

    def awaits(self, name: str) -> bool:
        return name in self.pending and not self.pending[name].branch.is_cancelled()

    def finish(self, error: str | None) -> None:
        self.has_ended = True
        self.failed_step = error

    def start(self, node: dict, branch: Branch, done: Done) -> None:
        getattr(self, f"start_{node['kind']}")(node, node["name"] + branch.suffix, branch, done)

    def expect(self, name: str, branch: Branch, is_allowed: Callable[[str], bool], resume: Callable[[str], None]):
        self.reached[name] = len(self.path)
        self.pending[name] = Pending(branch, is_allowed, resume)

    def start_step(self, _node: dict, name: str, branch: Branch, done: Done) -> None:
        self.expect(
            name,
            branch,
            lambda outcome: outcome.startswith("ok ") or is_failure(outcome),
            lambda outcome: done(name if is_failure(outcome) else None),
        )

    def start_sleep(self, node: dict, name: str, branch: Branch, done: Done) -> None:
        self.expect(name, branch, lambda outcome: outcome == "elapsed" and node["ms"] < DAY_MS, lambda _: done(None))

    def start_signal(self, node: dict, name: str, branch: Branch, done: Done) -> None:
        possible = {f"value of {name}": node["sent_after_ms"] is not None, "timed out": node["timeout_ms"] is not None}
        self.expect(name, branch, lambda outcome: possible.get(outcome, False), lambda _: done(None))

    def start_children(self, node: dict, name: str, branch: Branch, done: Done) -> None:
        expected = " ".join("dead" if dies else str(index) for index, dies in enumerate(node["dies"]))

        def join(_outcome: str) -> None:
            self.expect(f"{name}-join", branch, lambda outcome: outcome == expected, lambda _: done(None))

        self.expect(name, branch, lambda outcome: outcome == "started", join)

    def start_sequence(self, node: dict, _name: str, branch: Branch, done: Done) -> None:
        self.in_turn([(part, branch) for part in node["parts"]], done)

    def start_loop(self, node: dict, _name: str, branch: Branch, done: Done) -> None:
        self.in_turn([(node["body"], branch.fork(f".{index}")) for index in range(node["times"])], done)

    def in_turn(self, parts: list[tuple[dict, Branch]], done: Done) -> None:
        if not parts:
            return done(None)
        self.start(*parts[0], lambda error: done(error) if error else self.in_turn(parts[1:], done))

    def start_try(self, node: dict, name: str, branch: Branch, done: Done) -> None:
        def catch(error: str | None) -> None:
            if error is None:
                return done(None)
            self.path.append([name, f"caught {error}"])
            rethrown = error if node["rethrows"] else None
            self.start(node["catch"], branch, lambda later: done(later or rethrown))

        self.start(node["body"], branch, catch)

    def start_all(self, node: dict, _name: str, branch: Branch, done: Done) -> None:
        parts = branch.fork()
        waiting = collections.deque(node["parts"])
        errors = []

        def start_next() -> None:
            if waiting:
                self.start(waiting.popleft(), parts, end)

        def end(error: str | None) -> None:
            has_failed = any(errors)
            errors.append(error)
            start_next()
            if has_failed:
                return
            if error is not None:
                parts.was_cancelled = self.cancels and node["is_group"]
                # Nothing awaits the other parts any more, so a later cancellation doesn't reach them.
                parts.parent = None
                done(error)
            elif len(errors) == len(node["parts"]):
                done(None)

        for _ in range(node["slots"] or len(node["parts"])):
            start_next()

    def start_race(self, node: dict, name: str, branch: Branch, done: Done) -> None:
        parts = [branch.fork() for _ in node["parts"]]
        winners = []

        def end(index: int, error: str | None) -> None:
            winners.append(index)
            if len(winners) > 1:
                return
            for other, part in enumerate(parts):
                part.was_cancelled = self.cancels and other != index
            if error is None:
                self.path.append([name, f"won by {index}"])
            done(error)

        for index, part in enumerate(node["parts"]):
            self.start(part, parts[index], lambda error, index=index: end(index, error))

    def start_change(self, node: dict, _name: str, branch: Branch, done: Done) -> None:
        if choice := self.choices.get(node["name"]):
            self.start(node[choice], branch, done)

    def start_pause(self, node: dict, _name: str, branch: Branch, done: Done) -> None:
        self.start(node["body"], branch, done)

    def start_timer(self, node: dict, name: str, branch: Branch, done: Done) -> None:
        body = branch.fork()

        def expire(_outcome: str) -> None:
            body.was_cancelled = self.cancels
            done(None)

        def end(error: str | None) -> None:
            if self.pending.pop(name, None) is not None:
                done(error)

        self.expect(name, branch, lambda outcome: outcome == "expired" and node["ms"] < DAY_MS, expire)
        self.start(node["body"], body, end)

    def start_unawaited(self, node: dict, _name: str, branch: Branch, done: Done) -> None:
        self.start(node["body"], branch, done)
