"""Ends the process if a handler hangs while holding the GIL, where not even the supervisor can run.

A runaway regular expression does that. Only `faulthandler` has a timer that works without the GIL, and there is one for
the whole process.
"""

import faulthandler
import math
import threading
import time

# Seconds by which the supervisor may be late.
SLACK = 5.0

_STDERR = 2
_limits: dict[object, float] = {}
_lock = threading.Lock()


def set_limit(owner: object, limit: float) -> None:
    """Prints all stacks and exits with status 1, unless `owner` calls again soon after the monotonic time `limit`.

    An infinite limit disarms it.
    """
    with _lock:
        if limit == math.inf and owner not in _limits:
            return
        _limits[owner] = limit
        if limit == math.inf:
            del _limits[owner]
        if _limits:
            timeout = max(0.0, min(_limits.values()) - time.monotonic()) + SLACK
            faulthandler.dump_traceback_later(min(timeout, 1e9), exit=True, file=_STDERR)
        else:
            faulthandler.cancel_dump_traceback_later()
