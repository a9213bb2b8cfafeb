"""Runs a workflow straight through, without storage, suspensions or crashes.

A run's *path* is the list of what its handler has seen, as `[name, outcome]`. Timing decides which pending step or wait
ends next, so the interpreter takes that from the path that it checks. Everything else follows from the workflow.
"""

from collections.abc import Callable
from dataclasses import dataclass, field

from generate import DAY_MS

# Called when a node ends, with the name of the step whose error it throws, or with None.
Done = Callable[[str | None], None]


class Impossible(Exception):
    """No run of the workflow takes this path."""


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
    # Whether the losers of a race or a timeout, and the rest of a failed task group, are cancelled, as in Python.
    cancels: bool
    path: list[list[str]] = field(default_factory=list)
    pending: dict[str, Pending] = field(default_factory=dict)
    # Every step and wait that the run has reached.
    reached: set[str] = field(default_factory=set)
    # The path at the moment when the handler returned.
    result: list[list[str]] | None = None

    def follow(self, workflow: dict, path: list[list[str]]) -> None:
        self.start(workflow, Branch(), self.finish)
        while len(self.path) < len(path):
            name, outcome = path[len(self.path)]
            pending = self.pending.pop(name, None)
            if pending is None or pending.branch.is_cancelled() or not pending.is_allowed(outcome):
                raise Impossible(f"`{name}` can't be `{outcome}` after {self.path}")
            self.path.append([name, outcome])
            pending.resume(outcome)
        if self.path != path:
            raise Impossible(f"the path is {path}, but should be {self.path}")

    def finish(self, error: str | None) -> None:
        if error is None:
            self.result = list(self.path)

    def start(self, node: dict, branch: Branch, done: Done) -> None:
        getattr(self, f"start_{node['kind']}")(node, node["name"] + branch.suffix, branch, done)

    def expect(self, name: str, branch: Branch, is_allowed: Callable[[str], bool], resume: Callable[[str], None]) -> None:
        self.reached.add(name)
        self.pending[name] = Pending(branch, is_allowed, resume)

    def start_step(self, node: dict, name: str, branch: Branch, done: Done) -> None:
        verdicts = {"never": ("ok",), "once": ("ok", "declined"), "always": ("declined",)}[node["throws"]]
        self.expect(
            name,
            branch,
            lambda outcome: outcome.startswith(verdicts),
            lambda outcome: done(name if outcome.startswith("declined") else None),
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
        errors = []

        def end(error: str | None) -> None:
            has_failed = any(errors)
            errors.append(error)
            if not has_failed and (error or len(errors) == len(node["parts"])):
                parts.was_cancelled = self.cancels and node["is_group"] and error is not None
                done(error)

        for part in node["parts"]:
            self.start(part, parts, end)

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

    def start_timeout(self, node: dict, name: str, branch: Branch, done: Done) -> None:
        body = branch.fork()

        def expire(_outcome: str) -> None:
            body.was_cancelled = self.cancels
            done(None)

        def end(error: str | None) -> None:
            if self.pending.pop(name, None) is not None:
                done(error)

        self.expect(name, branch, lambda outcome: outcome == "expired" and node["ms"] < DAY_MS, expire)
        self.start(node["body"], body, end)
