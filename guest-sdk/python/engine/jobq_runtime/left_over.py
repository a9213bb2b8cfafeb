"""Tells the work of the running attempt from what earlier attempts have left in an instance that is reused."""

import asyncio
import gc
from contextvars import ContextVar

from jobq.handler.answers import described
from jobq.values.encoding import printable
from wit_world.imports import log, reuse

# The number of attempts that this instance has ended, which identifies the running one.
running = 0

# The attempt that has started the calling code.
started_by: ContextVar[int | None] = ContextVar("started_by", default=None)

# Whether the cycle collector is running in a warm instance. What it frees may belong to any attempt.
is_collecting = False


class Ended:
    """Replaces the class of a `ctx` and its host once their attempt has ended."""

    def __getattribute__(self, name: str) -> object:
        if name.startswith("__"):
            return object.__getattribute__(self, name)
        raise RuntimeError("this `ctx` belongs to a job that has ended; use the one that `handle` was called with")


def mark(future: asyncio.Future) -> None:
    """Remembers which attempt has created `future`."""
    attempt = started_by.get()
    future._jobq_attempt = running if attempt is None else attempt


def is_left_over(source: object = None) -> bool:
    """Whether `source`, a callback or a future, belongs to an earlier attempt. Without it, checks the calling code."""
    if isinstance(source, asyncio.Handle):
        attempt = source.get_context().get(started_by)
    elif source is not None:
        # A future that was built directly has no mark, so it may be as old as the instance.
        attempt = getattr(source, "_jobq_attempt", 0)
    elif is_collecting:
        return True
    else:
        attempt = started_by.get()
    return attempt not in (None, running)


def report(failure: BaseException | str) -> None:
    """Logs a failure of work that is left over. The instance may now be in any state, so it gets no further job."""
    text = failure if isinstance(failure, str) else described(failure)
    message = f"a timer or task from an earlier job failed (this job is unaffected): {text}"
    log.write(log.Level.WARN, printable(message))
    reuse.retire(reuse.Reason.LATE_ERROR)


def end_attempt() -> None:
    """From now on, everything that has been started is left over."""
    global running
    if running == 0:
        gc.callbacks.append(note_collection)
        catch_late_exits()
    running += 1


def note_collection(phase: str, _: dict[str, int]) -> None:
    global is_collecting
    is_collecting = phase == "start"


def catch_late_exits() -> None:
    """Keeps a SystemExit or KeyboardInterrupt in leftover work from stopping the loop and failing the running job."""
    run = asyncio.Handle._run

    def run_and_catch(handle: asyncio.Handle) -> None:
        try:
            run(handle)
        except (KeyboardInterrupt, SystemExit) as error:
            if not is_left_over(handle):
                raise
            report(error)

    asyncio.Handle._run = run_and_catch
