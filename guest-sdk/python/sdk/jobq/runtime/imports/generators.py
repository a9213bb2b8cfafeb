"""The random number generators that exist at the end of the build. Each attempt seeds them anew."""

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
    states = [generator.getstate() for generator in generators]
    original = random.Random.seed

    def postpone_seed(generator: random.Random, a=None, version=2) -> None:
        original(generator, 0 if a is None else a, version)
        if a is None:
            generators.append(generator)
            states.append(generator.getstate())

    def were_used() -> bool:
        before, states[:] = states.copy(), [generator.getstate() for generator in generators]
        return before != states

    random.Random.seed = postpone_seed
    try:
        yield were_used
    finally:
        random.Random.seed = original
