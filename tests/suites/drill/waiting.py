"""The drills' limit on a wait. Work that takes longer counts as stuck."""

import functools

from support import waiting

# Seconds.
TIMEOUT = 180

wait = functools.partial(waiting.wait, timeout=TIMEOUT)
