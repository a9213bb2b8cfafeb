"""Reaches the sqlite3 connection of a Django or SQLAlchemy transaction again, right after its commit."""

from collections.abc import Callable
from functools import partial
from typing import Any

from .sqlite import AfterCommit, Correction

# The key of the pending correction in a session's `info`.
_PENDING = "jobq.after_commit"


def of_django(connection: Any) -> AfterCommit | None:
    """Returns `None` outside `atomic()`, where Django has no hook."""
    if not connection.in_atomic_block:
        return None
    return lambda correct: connection.on_commit(partial(correct, connection.connection))


def of_session(session: Any, apply: Callable[[Correction], None]) -> AfterCommit:
    """`apply` calls a function with the sqlite3 connection of the session's current transaction."""
    from sqlalchemy import event

    def after_commit(correct: Correction) -> None:
        session.info[_PENDING] = partial(apply, correct)
        if not event.contains(session, "after_commit", _run_pending):
            event.listen(session, "after_commit", _run_pending)
            event.listen(session, "after_transaction_end", _forget_pending)

    return after_commit


def _run_pending(session: Any) -> None:
    if pending := session.info.get(_PENDING):
        pending()


def _forget_pending(session: Any, transaction: Any) -> None:
    """The connection goes back to its pool when the outermost transaction ends."""
    if transaction.parent is None:
        session.info.pop(_PENDING, None)
