"""Compares a finished run with the reference interpreter."""

import collections
import itertools
import re
from collections.abc import Iterator
from dataclasses import dataclass

from effects import Effect
from generate import nodes_by_name
from reference import Impossible, Interpreter


@dataclass
class Observed:
    workflow: dict
    is_python: bool
    status: str
    result: list[list[str]] | None
    # The errors of the attempts that failed, and the number of those that a crash ended.
    errors: list[str]
    crashes: int
    effects: list[Effect]
    # How many children each step has enqueued.
    children: collections.Counter[str]


def violations(run: Observed) -> Iterator[str]:
    if run.status != "completed":
        yield f"the job is {run.status}; its errors were {run.errors}"
        return
    yield from unexpected_errors(run)
    yield from impossible_paths(run)
    yield from changed_outcomes(run)
    yield from changed_order(run)
    yield from wrong_effects(run)


def has_late_loser(run: Observed) -> bool:
    """Whether the job was refused because a branch that had lost a race began a wait after the handler had returned.

    While such a branch does I/O outside steps, it looks like one that was never awaited, and failing is the safe choice.
    """
    late = re.search(r"step `(\S+)` wasn't over when the handler returned", " ".join(run.errors[-1:]))
    if run.status != "dead" or run.is_python or late is None:
        return False
    wait = re.sub(r"\.\d+|-join", "", late[1])
    for _, node in nodes_by_name(run.workflow):
        if node["kind"] in ("race", "timeout"):
            inner = [each for _, each in nodes_by_name(node)]
            if any(each["name"] == wait for each in inner) and any(each.get("prepares") for each in inner):
                return True
    return False


def retried(run: Observed) -> set[str]:
    """Returns the outcomes with which an attempt has ended. Their steps must run again."""
    return set(re.findall(r"declined \S+ #\d+", " ".join(run.errors))) | unreported(run)


def unreported(run: Observed) -> set[str]:
    """Returns the rethrown failures that a crash may have kept out of the errors, after their steps were reopened."""
    if run.crashes == 0:
        return set()
    steps = set(rethrown_steps(run.workflow))
    failures = [effect for effect in run.effects if effect.outcome.startswith("declined")]
    return {effect.outcome for effect in failures if effect.step.partition(".")[0] in steps}


def rethrown_steps(node: dict, is_caught: bool = False) -> Iterator[str]:
    """Yields the steps whose failure is caught, and is then certain to end the attempt."""
    if node["kind"] == "step" and is_caught:
        yield node["name"]
    elif node["kind"] == "try":
        if node["rethrows"]:
            yield from rethrown_steps(node["body"], True)
        yield from rethrown_steps(node["catch"], is_caught)
    elif node["kind"] == "loop":
        yield from rethrown_steps(node["body"], is_caught)
    elif node["kind"] in ("sequence", "all"):
        for part in node["parts"]:
            yield from rethrown_steps(part, is_caught)


def unexpected_errors(run: Observed) -> Iterator[str]:
    return (f"an attempt failed with: {error}" for error in run.errors if "declined " not in error)


def impossible_paths(run: Observed) -> Iterator[str]:
    try:
        reference = Interpreter(run.is_python)
        reference.follow(run.workflow, run.result)
        if reference.result != run.result:
            yield f"the result is {run.result}, but should be {reference.result}"
        for effect in run.effects:
            reference = Interpreter(run.is_python)
            reference.follow(run.workflow, effect.path)
            if effect.step not in reference.reached:
                yield f"`{effect.step}` ran, although {effect.path} doesn't lead to it"
    except Impossible as error:
        yield str(error)


def changed_outcomes(run: Observed) -> Iterator[str]:
    """Once a step has run because of an outcome, that outcome stays, unless an attempt ends with it."""
    reopened = retried(run)
    seen = {}
    for path in [*(effect.path for effect in run.effects), run.result]:
        for name, outcome in path:
            # Which of several errors comes first depends on the retried steps.
            if outcome in reopened or (reopened and outcome.startswith("caught")):
                continue
            if seen.setdefault(name, outcome) != outcome:
                yield f"`{name}` was `{seen[name]}`, and later `{outcome}`"
                return


def changed_order(run: Observed) -> Iterator[str]:
    """Without a retried step, every attempt sees the outcomes in the same order."""
    if run.errors or unreported(run):
        return
    paths = sorted([run.result, *(effect.path for effect in run.effects)], key=len)
    for shorter, longer in itertools.pairwise(paths):
        if longer[: len(shorter)] != shorter:
            yield f"the handler took both {shorter} and {longer}"
            return


def wrong_effects(run: Observed) -> Iterator[str]:
    outcomes = dict(run.result)
    for name, node in nodes_by_name(run.workflow):
        effects = [effect.outcome for effect in run.effects if effect.step == name]
        if node["kind"] == "step" and name in outcomes and effects[-1:] != [outcomes[name]]:
            yield f"the result has `{outcomes[name]}`, but the step's runs were {effects}"
        if len(effects) > 1 + run.crashes + len(run.errors):
            yield f"`{name}` ran {len(effects)} times, with {run.crashes} crashes and {len(run.errors)} failures"
        if node["kind"] == "children":
            allowed = {len(node["dies"])} if name in outcomes else {0, len(node["dies"])}
            if run.children[name] not in allowed:
                yield f"`{name}` enqueued {run.children[name]} children instead of {len(node['dies'])}"
