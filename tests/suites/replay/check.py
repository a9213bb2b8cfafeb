"""Compares a finished run with the reference interpreter.

A program that follows the rules must match the reference. One that breaks a rule must match it for as long as it runs,
and may end with the error for that rule.
"""

import itertools
import re
from collections.abc import Iterator
from dataclasses import dataclass

from effects import Effect
from generate import CHANGES, Program, Twist, nodes_by_name
from reference import Impossible, Interpreter, Path, Tries, is_failure

# The job's `max_attempts`, which is also the default for the tries of a step.
MAX_ATTEMPTS = 100

# The delay that a step asks for with `retry-after` and `snooze`. The type's backoff is much shorter.
DELAY_MS = 300

LEFT_HISTORY = "the replay has left its history"
RACED_WITH_IO = "move that code into a step"
NOT_AWAITED = r"`unawaited\d+` (isn't|wasn't) awaited"

# The error with which each twist may end.
REFUSALS = {
    Twist.READ: LEFT_HISTORY,
    Twist.TIMER: RACED_WITH_IO,
    Twist.PAUSE: RACED_WITH_IO,
    Twist.UNAWAITED: NOT_AWAITED,
}


@dataclass
class Ending:
    """How a job has ended. After a manual retry, it has a second ending."""

    status: str
    error: str
    # The errors of the attempts that failed without a crash, including the last one.
    errors: list[str]
    # What the handler had seen when it returned, or threw a step's failure. Otherwise, the path is None.
    path: Path | None
    choices: dict[str, str]


@dataclass
class Observed:
    program: Program
    target: str
    endings: list[Ending]
    # The numbers of the attempts that a crash ended.
    crashes: list[int]
    effects: list[Effect]
    # How many children each step has enqueued.
    children: dict[str, int]
    # The outcomes of its attempts.
    outcomes: list[str]
    has_run_old_code: bool


@dataclass
class Sighting:
    """A path that an attempt has reported."""

    scope: str
    path: Path
    choices: dict[str, str]
    is_after_retry: bool


class Checker:
    def __init__(self, run: Observed):
        self.run = run
        self.twist = run.program.twist
        self.nodes = dict(nodes_by_name(run.program.workflow))
        self.cancels = run.target.startswith("python")
        self.sightings = [Sighting(each.scope, each.path, each.choices, each.is_after_retry) for each in run.effects]
        for index, ending in enumerate(run.endings):
            # Changed code can throw a stored failure before it asks for anything that would reveal the change.
            may_have_left_history = ending.status == "dead" and self.twist in CHANGES
            if ending.path is not None and not may_have_left_history:
                self.sightings.append(Sighting("", ending.path, ending.choices, is_after_retry=index > 0))

    def violations(self) -> Iterator[str]:
        try:
            if "stuck" in self.run.outcomes and self.twist not in CHANGES:
                yield "the job was stuck, although both versions run the same workflow"
            for ending in self.run.endings:
                yield from self.wrong_ending(ending, REFUSALS.get(self.twist))
            yield from self.misplaced_effects()
            yield from self.changed_paths()
            yield from self.changed_patch()
            yield from self.unretried_failure()
            for name, node in self.nodes.items():
                if node["kind"] == "step":
                    yield from self.wrong_tries(name, node)
                elif node["kind"] == "children":
                    yield from self.wrong_children(name, node)
        except Impossible as error:
            yield str(error)

    def follow(self, scope: str, path: Path, choices: dict[str, str]) -> Interpreter:
        reference = Interpreter(self.cancels, choices)
        if scope:
            node = self.nodes[scope]
            reference.follow(node["body"], scope.removeprefix(node["name"]), path)
        else:
            reference.follow(self.run.program.workflow, "", path)
        return reference

    def wrong_ending(self, ending: Ending, refusal: str | None) -> Iterator[str]:
        def is_refusal(error: str) -> bool:
            return refusal is not None and re.search(refusal, error) is not None

        if ending.status not in ("completed", "dead"):
            yield f"the job has stalled as {ending.status}"
            return

        retried = ending.errors[:-1] if ending.status == "dead" else ending.errors
        for error in retried:
            if not (is_refusal(error) and LEFT_HISTORY in error):
                yield f"an attempt failed with: {error}"

        if ending.status == "completed":
            reference = self.follow("", ending.path, ending.choices)
            if not reference.has_ended or reference.failed_step:
                yield f"the job has completed after {ending.path}"
            if self.twist == Twist.UNAWAITED:
                yield "the job has completed without its sleep"
        elif ending.path is not None:
            failed_step = self.follow("", ending.path, ending.choices).failed_step
            if f"step `{failed_step}` failed" not in ending.error and not is_refusal(ending.error):
                yield f"the handler threw the failure of `{failed_step}`, but the job died of: {ending.error}"
        elif not is_refusal(ending.error) and not self.is_interrupted_once(ending.error):
            yield f"the job died of: {ending.error}"

    def is_interrupted_once(self, error: str) -> bool:
        found = re.search(r"step `(\S+)` was interrupted in an earlier attempt", error)
        if found is None or not self.nodes[found[1]]["is_once"]:
            return False
        # A manual retry can reach a step that the first failure had cancelled.
        return bool(self.run.crashes) or (self.cancels and len(self.run.endings) > 1)

    def misplaced_effects(self) -> Iterator[str]:
        for effect in self.run.effects:
            reference = self.follow(effect.scope, effect.path, effect.choices)
            if effect.scope == effect.step:
                if not reference.has_ended or reference.failed_step:
                    yield f"`{effect.step}` went on after {effect.path}"
            elif not reference.awaits(effect.step):
                yield f"`{effect.step}` ran, although nothing awaits it after {effect.path}"
            elif effect.is_late and not self.may_have_begun_in_time(effect):
                yield f"`{effect.step}` began after the end of `{effect.scope or 'the handler'}`"

    def may_have_begun_in_time(self, effect: Effect) -> bool:
        """Whether the outer step's own I/O may have ended that step while the daemon was recording this one's begin.

        A worker then runs the inner step, which would otherwise count as interrupted. It begins one step at a time. In
        the sandbox, nothing else runs during a begin.
        """
        if not self.run.target.endswith("-worker") or not effect.scope:
            return False
        siblings = [each for each in self.run.effects if each.scope == effect.scope and each.start == effect.start]
        return sum(each.is_late for each in siblings) == 1

    def sightings_in(self, scope: str, is_after_retry: bool) -> list[Sighting]:
        """Returns the sightings with the shortest path first."""
        found = [each for each in self.sightings if each.scope == scope and each.is_after_retry == is_after_retry]
        return sorted(found, key=lambda each: len(each.path))

    def changed_paths(self) -> Iterator[str]:
        """Rule 1: every attempt sees the same outcomes in the same order, up to a failure that a retry reopens."""
        for scope in {each.scope for each in self.sightings}:
            before = [each.path for each in self.sightings_in(scope, is_after_retry=False)]
            after = [each.path for each in self.sightings_in(scope, is_after_retry=True)]
            for paths in (before, sorted([*after, self.settled_path(scope)], key=len)):
                for shorter, longer in itertools.pairwise(paths):
                    if longer[: len(shorter)] != shorter:
                        yield f"the handler took both {shorter} and {longer}"
                        return

    def settled_path(self, scope: str) -> Path:
        """Returns the part of the path that a manual retry must not change.

        It ends before the first failure after which no step or wait is known to have begun. A wait that found a dead
        job counts as a failure.
        """
        sightings = self.sightings_in(scope, is_after_retry=False)
        if not sightings:
            return []
        path = sightings[-1].path
        reached = self.follow(scope, path, sightings[-1].choices).reached
        begun = {name for name, _ in path} | {each.step for each in self.run.effects if not each.is_after_retry}
        acted_on = max((length for name, length in reached.items() if name in begun), default=0)
        for index, (_, outcome) in enumerate(path):
            if index >= acted_on and (is_failure(outcome) or "dead" in outcome):
                return path[:index]
        return path

    def changed_patch(self) -> Iterator[str]:
        """A job that has never run the old code takes the new branch."""
        if self.twist == Twist.PATCHED and not self.run.has_run_old_code:
            if any("old" in each.choices.values() for each in self.sightings):
                yield "`patched` was false in a job that has run only the new version"

    def unretried_failure(self) -> Iterator[str]:
        """Rule 2: a manual retry tries a step again if its failure was the last thing that the handler received."""
        first = self.run.endings[0]
        if len(self.run.endings) == 1 or first.path is None:
            return
        name, outcome = [entry for entry in first.path if not entry[1].startswith("caught ")][-1]
        if not is_failure(outcome):
            return
        # A step can fail in the same way again if it has compensated for the failure of a step inside it.
        if any(node.get("rethrows") for _, node in nodes_by_name(self.nodes[name])):
            return
        if any([name, outcome] in each.path for each in self.sightings_in("", is_after_retry=True)):
            yield f"a manual retry didn't try `{name}` again"

    def wrong_tries(self, name: str, node: dict) -> Iterator[str]:
        """Rule 2: tracks every state that the step could be in, because after a crash it is unknown what was stored."""
        allowed = node["tries"] or (1 if node["is_once"] else MAX_ATTEMPTS)
        runs = sorted((each for each in self.run.effects if each.step == name), key=lambda each: each.start)
        outcomes = [run.outcome for run in runs]
        states = {Tries()}
        for is_after_retry in (False, True):
            if is_after_retry:
                states |= reopened(states)
            for run, following in itertools.zip_longest(runs, runs[1:]):
                if run.is_after_retry != is_after_retry:
                    continue
                states = {state for state in states if state.outcome is None}
                if not states:
                    yield f"`{name}` ran although it had its outcome; its runs were {outcomes}"
                    return
                stored = {state.after(run.outcome, allowed) for state in states}
                if self.may_be_repeated(node, run, following):
                    states |= stored
                else:
                    states = stored
                    yield from too_early(run, following)

            possible = {state.outcome for state in states}
            for outcome in self.received(name, is_after_retry):
                if outcome not in possible and not self.is_inner_failure(name, outcome):
                    yield f"the handler got `{outcome}` from `{name}`, whose runs were {outcomes}"
                    return

    def may_be_repeated(self, node: dict, run: Effect, following: Effect | None) -> bool:
        """Whether the attempt may have ended without storing this run, in a step that may then run again."""
        if following is not None and following.start == run.start:
            return False
        if node["is_once"]:
            return False
        if run.attempt in self.run.crashes:
            return True
        # A refusal ends an attempt at once, and the failure that made the job dead may have cancelled the step.
        if following is not None and following.is_after_retry != run.is_after_retry:
            return self.cancels or self.twist in REFUSALS
        # The backoff of a step inside this one suspends the job, even if that step has lost a race. So does a step that
        # is left to the next attempt.
        has_continued = "continued" in self.run.outcomes
        return any(has_continued or inner["verdicts"] != ["ok"] for inner in self.steps_inside(run.step).values())

    def steps_inside(self, name: str) -> dict[str, dict]:
        node = self.nodes[name]
        nodes = nodes_by_name(node, name.removeprefix(node["name"]))
        return {inner_name: inner for inner_name, inner in nodes if inner["kind"] == "step" and inner_name != name}

    def received(self, name: str, is_after_retry: bool) -> set[str]:
        paths = [each.path for each in self.sightings if each.is_after_retry == is_after_retry]
        return {outcome for path in paths for step, outcome in path if step == name}

    def is_inner_failure(self, name: str, outcome: str) -> bool:
        inside = self.steps_inside(name)
        return is_failure(outcome) and any(each.outcome == outcome and each.step in inside for each in self.run.effects)

    def wrong_children(self, name: str, node: dict) -> Iterator[str]:
        expected = len(node["dies"])
        count = self.run.children.get(name, 0)
        has_started = self.received(name, is_after_retry=False) or self.received(name, is_after_retry=True)
        if count != expected and (has_started or count > 0):
            yield f"`{name}` enqueued {count} children instead of {expected}"


def reopened(states: set[Tries]) -> set[Tries]:
    """Returns the states into which a manual retry can put a step. `changed_paths` checks when it must not."""
    may_reopen = any(state.outcome is None or is_failure(state.outcome) for state in states)
    return {Tries()} if may_reopen else set()


def too_early(run: Effect, following: Effect | None) -> Iterator[str]:
    """Checks that a step got the delay that it asked for, unless a manual retry came in between."""
    if following is None or following.is_after_retry != run.is_after_retry:
        return
    waited_ms = (following.time - run.time) * 1000
    # The queue's clock has a resolution of one millisecond.
    if run.outcome.startswith(("retry-after ", "snooze ")) and waited_ms < DELAY_MS - 1:
        yield f"`{run.step}` ran again {waited_ms:.0f} ms after `{run.outcome}`"
