"""The SQL for jobs and signals, without I/O: generators yield each statement, and are sent the rows it returns."""

import re
from collections.abc import Generator, Sequence
from dataclasses import dataclass
from typing import Any, Literal, TypeVar

from ...errors import ApiError, JobqError, QueueNotFound, api_error
from ...values.encoding import encode
from ...values.new_job import NewJob
from ..job import Enqueued
from ..new_signal import NewSignal, SentSignal

T = TypeVar("T")

Dialect = Literal["sqlite", "postgresql"]
Statement = tuple[str, dict[str, Any]]
"""SQL with `:name` placeholders, and their values."""
Rows = Sequence[Sequence[Any]]
Script = Generator[Statement, Rows, T]

# The range of times that the table accepts, in milliseconds since 1970.
_EARLIEST, _LATEST = 10**12, 10**14 - 1

_UNFINISHED = "status IN ('pending', 'running', 'failed')"
_SAME_KEY = "type = :type AND unique_key = :key"
_PLAIN_COLUMNS = {
    "priority": "priority",
    "max_attempts": "max_attempts",
    "timeout": "timeout_ms",
    "key": "unique_key",
    "group": "group_key",
    "traceparent": "traceparent",
}

# A part of each message of the trigger on signals, and the daemon's response in that case.
_SIGNAL_REFUSALS = [
    ("there is no such job", 404, "not_found", "with `connection=`, ids must be given in full"),
    ("the job has finished", 409, "job_finished", "only unfinished and dead jobs accept signals"),
    ("with another value", 409, "conflicting_signal", "give each event its own name"),
    ("has timed out", 409, "signal_timed_out", "the job continues without it"),
    ("too many signals", 409, "too_many_signals", "the limit is 100 per job"),
]


@dataclass(frozen=True)
class Table:
    """The queue's table. SQLite ignores `schema`."""

    schema: str
    name: str

    def __post_init__(self) -> None:
        for name in (self.schema, self.name):
            if not isinstance(name, str) or not re.fullmatch(r"\w{1,48}", name, re.ASCII):
                raise ValueError(f"{name!r} is not a table or schema name: expected 1 to 48 letters, digits and _")


class Statements:
    def __init__(self, dialect: Dialect, table: Table, is_shared: bool = False) -> None:
        """Serves one call. `is_shared` is whether other threads may use the SQLite connection during that call."""
        self._is_sqlite = dialect == "sqlite"
        self._is_shared = is_shared
        self._added_ids: list[str] = []
        self.is_half_done = False
        """Whether the call has failed on a shared SQLite connection, and couldn't undo its statements."""
        prefix = "" if self._is_sqlite else f'"{table.schema}".'
        self._jobs, self._after = f'{prefix}"{table.name}"', f'{prefix}"{table.name}__after"'
        self._signals = f'{prefix}"{table.name}__signals"'
        self._steps = f'{prefix}"{table.name}__steps"'
        # Times come from the database's clock, in milliseconds since 1970.
        self._now = (
            "CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER)"
            if self._is_sqlite
            else "floor(extract(epoch FROM statement_timestamp()) * 1000)"
        )

    def enqueue(self, jobs: Sequence[NewJob]) -> Script[list[Enqueued]]:
        """Inserts all jobs or none. The caller's transaction, if there is one, stays open."""
        script = self._add_all(jobs)
        has_several_writes = len(jobs) > 1 or any(job.parents() for job in jobs)
        return self._requiring_queue(self._atomically(script) if has_several_writes else script)

    def send_signal(self, signal: NewSignal) -> Script[SentSignal]:
        """Inserts a signal. The caller's transaction, if there is one, stays usable even if the signal is refused."""
        return self._requiring_queue(self._atomically(self._add_signal(signal)))

    def lock(self) -> Script[None]:
        """Takes SQLite's write lock, without changing anything."""
        return self._requiring_queue(self._write_nothing())

    def _write_nothing(self) -> Script[None]:
        yield f"INSERT INTO {self._jobs} (type) SELECT NULL WHERE false", {}

    def _requiring_queue(self, script: Script[T]) -> Script[T]:
        try:
            return (yield from script)
        except Exception as error:
            if _is_missing_table(error):
                raise QueueNotFound(
                    f"this database has no table {self._jobs}. If the daemon uses another database, omit "
                    "`connection=` to enqueue over HTTP. Otherwise, run `jobq migrate` to create the queue, or pass "
                    "`table=` or `schema=` to the client"
                ) from error
            raise

    def _atomically(self, script: Script[T]) -> Script[T]:
        """Undoes `script` if it is interrupted or the database fails.

        `script` must raise a refusal before it has written anything, and without aborting the transaction.
        """
        begin, commit = "SAVEPOINT jobq", "RELEASE SAVEPOINT jobq"
        rollback = ["ROLLBACK TO SAVEPOINT jobq", commit]
        # An interrupted `begin` or `commit` may or may not have run, and must not leave a transaction of ours open.
        cleanup = rollback
        if self._is_sqlite:
            # The sqlite3 module begins its implicit transaction only before a write. Without one, the savepoint would
            # be the outermost transaction, and releasing it would commit.
            yield from self._write_nothing()
        elif (yield from _is_in_postgres_transaction()):
            # A leftover savepoint is harmless, but rolling back to a missing one would abort the caller's transaction.
            cleanup = []
        else:
            begin, commit = "BEGIN", "COMMIT"
            cleanup = rollback = ["ROLLBACK"]
        undo = cleanup
        try:
            yield begin, {}
            undo = rollback
            result = yield from script
            undo = cleanup
            yield commit, {}
        except GeneratorExit:
            raise
        except BaseException as error:
            if isinstance(error, ApiError):
                undo = [commit]
            try:
                if self._is_shared and undo is rollback:
                    yield from self._delete_added(error)
                else:
                    for statement in undo:
                        yield statement, {}
            except Exception:
                pass  # The transaction or the connection is already gone, and the first error says why.
            raise error
        return result

    def _delete_added(self, error: BaseException) -> Script[None]:
        """Undoes the call on SQLite, and spares what other threads have run."""
        self.is_half_done = True
        # After an interruption, the last insert may or may not have run.
        if isinstance(error, JobqError) or hasattr(error, "sqlite_errorcode"):
            for id in reversed(self._added_ids):
                yield f"DELETE FROM {self._jobs} WHERE id = :id", {"id": id}
            yield "RELEASE SAVEPOINT jobq", {}
            self.is_half_done = False

    def _add_all(self, jobs: Sequence[NewJob]) -> Script[list[Enqueued]]:
        yield from self._check_parents(jobs)
        results = []
        refs: dict[str | None, str] = {}
        for job in jobs:
            result = yield from self._add(job)
            if result.added:
                self._added_ids.append(result.id)
                parents = {refs.get(parent, parent): any_end for parent, any_end in job.parents()}
                for parent, any_end in parents.items():
                    yield from self._add_dependency(result.id, parent, any_end)
            refs[job.ref] = result.id
            results.append(result)
        return results

    def _add(self, job: NewJob) -> Script[Enqueued]:
        # A held key needs a second statement to find its holder, which may have finished by then.
        for _ in range(10):
            if rows := (yield self._insert(job)):
                return Enqueued(rows[0][0], added=True, replaced=False)
            if "key" in job.options:
                holders = f"SELECT id FROM {self._jobs} WHERE {_SAME_KEY} AND unique_key IS NOT NULL AND {_UNFINISHED}"
                rows = yield f"{holders} UNION ALL {self._completed_holders()}", {"type": job.type, **job.options}
                if rows:
                    return Enqueued(rows[0][0], added=False, replaced=False)
        raise JobqError(f"the job wasn't inserted into {self._jobs}: check its triggers and row security policies")

    def _insert(self, job: NewJob) -> Statement:
        """Names only the columns that the job sets, because a PostgreSQL role may be limited to those."""
        options = job.options
        values = {**options, "type": job.type, "payload": job.payload.decode()}
        columns = {"type": ":type", "payload": self._json(":payload", "json")}
        columns |= {column: f":{option}" for option, column in _PLAIN_COLUMNS.items() if option in options}
        if options.get("tags"):
            values["tags"] = encode(options["tags"], "tags").decode()
            columns["tags"] = self._json(":tags", "jsonb")

        due = self._now
        if "in_" in options:
            due = f"{self._now} + CAST(:in_ AS bigint)"
        elif "at" in options:
            values["at"] = min(max(round(options["at"].timestamp() * 1000), _EARLIEST), _LATEST)
            due = "CAST(:at AS bigint)"
        if due != self._now:
            columns["scheduled_at"] = self._time(due)
        if "start_within" in options:
            greatest = "max" if self._is_sqlite else "greatest"
            columns["start_by"] = self._time(f"{greatest}({due}, {self._now}) + CAST(:start_within AS bigint)")
        if "unique_for" in options:
            columns["unique_until"] = self._time(f"{self._now} + CAST(:unique_for AS bigint)")

        sql = f"INSERT INTO {self._jobs} ({', '.join(columns)}) SELECT {', '.join(columns.values())}"
        if "key" in options:
            sql += (
                f" WHERE NOT EXISTS ({self._completed_holders()})"
                f" ON CONFLICT (type, unique_key) WHERE unique_key IS NOT NULL AND {_UNFINISHED} DO NOTHING"
            )
        return f"{sql} RETURNING id", values

    def _completed_holders(self) -> str:
        return (
            f"SELECT id FROM {self._jobs} WHERE {_SAME_KEY} AND status = 'completed'"
            f" AND unique_until IS NOT NULL AND unique_until > {self._time(self._now)}"
        )

    def _check_parents(self, jobs: Sequence[NewJob]) -> Script[None]:
        refs = set()
        for job in jobs:
            for parent, any_end in job.parents():
                if parent not in refs:
                    yield from self._check_parent(parent, any_end)
            refs.add(job.ref)

    def _check_parent(self, parent: str, any_end: bool) -> Script[None]:
        rows = yield f"SELECT status FROM {self._jobs} WHERE id = :parent", {"parent": parent}
        if not rows:
            problem = {"code": "not_found", "detail": f"no job has the id `{parent}`"}
            raise api_error(404, {**problem, "hint": "with `connection=`, ids must be given in full"})
        if rows[0][0] in ("dead", "cancelled") and not any_end:
            problem = {"code": "wrong_state", "detail": f"job {parent} is {rows[0][0]} and won't complete"}
            raise api_error(409, {**problem, "hint": "retry it first, or use `after_settled`"})

    def _add_dependency(self, child: str, parent: str, any_end: bool) -> Script[None]:
        yield (
            f"INSERT INTO {self._after} (seq, parent, any_end)"
            f" SELECT child.seq, parent.seq, {'true' if any_end else 'false'}"
            f" FROM {self._jobs} AS child, {self._jobs} AS parent WHERE child.id = :child AND parent.id = :parent",
            {"child": child, "parent": parent},
        )

    def _add_signal(self, signal: NewSignal) -> Script[SentSignal]:
        id = signal.target.get("id") or (yield from self._find_recipient(signal))
        values = {"id": id, "name": signal.name, "value": signal.value.decode()}
        insert = self._insert_signal_on_sqlite if self._is_sqlite else self._insert_signal_on_postgres
        try:
            is_added = yield from insert(values)
        except Exception as error:
            if refusal := _signal_refusal(error, signal.name):
                raise refusal from error
            raise
        return SentSignal(id, signal.name, duplicate=not is_added)

    def _signal_insert(self, id: str, name: str, value: str) -> str:
        """Takes SQL expressions."""
        return (
            f"INSERT INTO {self._signals} (seq, name, value)"
            f" VALUES ((SELECT seq FROM {self._jobs} WHERE id = {id}), {name}, {self._json(value, 'json')})"
            " ON CONFLICT DO NOTHING"
        )

    def _insert_signal_on_sqlite(self, signal: dict[str, str]) -> Script[bool]:
        rows = yield f"{self._signal_insert(':id', ':name', ':value')} RETURNING 1", signal
        return bool(rows)

    def _insert_signal_on_postgres(self, signal: dict[str, str]) -> Script[bool]:
        """Catches a refusal in the server, so that it doesn't abort the transaction.

        A `DO` block has neither parameters nor a result, so settings of the transaction stand in for them.
        """
        yield "SELECT " + ", ".join(f"set_config('jobq.{key}', :{key}, true)" for key in signal), signal
        insert = self._signal_insert(**{key: f"current_setting('jobq.{key}')" for key in signal})
        refusals = "|".join(part for part, *_ in _SIGNAL_REFUSALS)
        block = (
            f"DO $$ BEGIN {insert}; PERFORM set_config('jobq.outcome', CAST(FOUND AS text), true);"
            f" EXCEPTION WHEN OTHERS THEN IF SQLERRM !~ '{refusals}' THEN RAISE; END IF;"
            " PERFORM set_config('jobq.outcome', SQLERRM, true); END $$"
        )
        yield block, {}
        [(outcome,)] = yield "SELECT current_setting('jobq.outcome')", {}
        if outcome not in ("true", "false"):
            raise JobqError(outcome)
        return bool(outcome == "true")

    def _find_recipient(self, signal: NewSignal) -> Script[str]:
        """Returns the holder of the signal's key, or else the latest dead job with that key.

        Raises if the signal could also be meant for the holder's successor.
        """
        type = signal.target["type"]
        key = signal.target["key"]
        sql = (
            f"SELECT id, EXISTS (SELECT 1 FROM {self._jobs} WHERE type = job.type AND next_key = job.unique_key)"
            f" AND NOT EXISTS (SELECT 1 FROM {self._steps}"
            " WHERE seq = job.seq AND name = :name AND waits_for = 'signal' AND finished_at IS NULL"
            f" AND (deadline IS NULL OR deadline > {self._time(self._now)})"
            f" AND NOT EXISTS (SELECT 1 FROM {self._signals} WHERE seq = job.seq AND name = :name))"
            f" FROM {self._jobs} AS job WHERE seq = coalesce("
            f"(SELECT seq FROM {self._jobs} WHERE {_SAME_KEY} AND {_UNFINISHED}),"
            f" (SELECT max(seq + 0) FROM {self._jobs} WHERE {_SAME_KEY} AND status = 'dead'))"
        )
        rows = yield sql, {"type": type, "key": key, "name": signal.name}
        if not rows:
            detail = f"no unfinished or dead job of type `{type}` has the key `{key}`"
            raise api_error(404, {"code": "not_found", "detail": detail})
        holder, is_ambiguous = rows[0]
        if is_ambiguous:
            detail = f"job {holder} and its successor have this key, and neither is waiting for `{signal.name}`"
            hint = "send the signal again later, or address the job by its id"
            raise api_error(409, {"code": "ambiguous_signal", "detail": detail, "hint": hint})
        return str(holder)

    def _time(self, milliseconds: str) -> str:
        if self._is_sqlite:
            return f"min({milliseconds}, {_LATEST})"
        return f"to_timestamp(least({milliseconds}, {_LATEST}) / 1000.0)"

    def _json(self, placeholder: str, type: str) -> str:
        # Binding it as text keeps the driver's JSON codec from encoding it a second time.
        return placeholder if self._is_sqlite else f"CAST(CAST({placeholder} AS text) AS {type})"


def _is_in_postgres_transaction() -> Script[bool]:
    """Works with every driver: in autocommit mode, a transaction-local setting doesn't outlive its statement."""
    yield "SELECT set_config('jobq.in_transaction', 'yes', true)", {}
    rows = yield "SELECT current_setting('jobq.in_transaction', true)", {}
    return bool(rows[0][0] == "yes")


def _signal_refusal(error: Exception, name: str) -> ApiError | None:
    """Returns the daemon's error for a refusal of the trigger."""
    # Later lines can quote the statement's parameters.
    message = str(error).partition("\n")[0]
    for part, status, code, hint in _SIGNAL_REFUSALS:
        if part in message:
            detail = f"the signal `{name}` was refused: {message}"
            return api_error(status, {"code": code, "detail": detail, "hint": hint})
    return None


def _is_missing_table(error: BaseException | None) -> bool:
    """Django and SQLAlchemy wrap the driver's exception."""
    if error is None:
        return False
    code = getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)
    is_missing = code in ("42P01", "3F000") or str(error).startswith("no such table")
    return is_missing or _is_missing_table(error.__cause__)
