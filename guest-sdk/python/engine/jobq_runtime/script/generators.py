"""The random number generators that exist when a script has been loaded. Each attempt seeds them anew."""

import _random
import contextlib
import os
import random
from collections.abc import Callable, Iterator

generators: list[random.Random] = [random._inst]


def seed() -> None:
    for generator in generators:
        # Cheaper than `generator.seed()`, which draws 2,496 bytes.
        _random.Random.seed(generator, int.from_bytes(os.urandom(32)))


@contextlib.contextmanager
def watching() -> Iterator[Callable[[], bool]]:
    """Postpones seeding new generators. Yields a function that tells whether any was used since its last call."""
    states = {id(generator): generator.getstate() for generator in generators}
    original = random.Random.seed
    is_use_unreported = False

    def postpone_seed(generator: random.Random, a=None, version=2) -> None:
        nonlocal is_use_unreported
        if id(generator) in states:
            is_use_unreported |= states.pop(id(generator)) != generator.getstate()
            generators[:] = [other for other in generators if other is not generator]
        original(generator, 0 if a is None else a, version)
        # With a seed of its own, a generator gives every attempt the same numbers, as its author intends.
        if a is None:
            generators.append(generator)
            states[id(generator)] = generator.getstate()

    def were_used() -> bool:
        nonlocal is_use_unreported
        current = {id(generator): generator.getstate() for generator in generators}
        is_used = is_use_unreported or current != states
        is_use_unreported = False
        states.update(current)
        return is_used

    random.Random.seed = postpone_seed
    try:
        yield were_used
    finally:
        random.Random.seed = original
