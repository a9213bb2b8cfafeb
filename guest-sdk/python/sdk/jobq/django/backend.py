"""Runs Django tasks as jobs. Tasks in the queue NAME become jobs of type `django-NAME`."""

from __future__ import annotations

import re
import traceback
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.db import close_old_connections, connections
from django.utils import timezone
from django.utils.module_loading import import_string

from .. import Client, Context, Fatal, Job, JobOptions, NotFound, Retry, RetryAfter, Snooze, Worker
from ..errors import EncodingError
from ..values.encoding import encode
from .tasks_api import BaseTaskBackend, base, exceptions, signals

_TYPE_PREFIX = "django-"
# The most characters of a traceback in an error. Its end says the most.
_MAX_TRACEBACK = 3000
_CLIENT_OPTIONS = {"URL", "TOKEN", "TIMEOUT", "TABLE", "SCHEMA"}
_Status = base.TaskResultStatus
_STATUSES = {
    "pending": _Status.READY,
    "failed": _Status.READY,
    "running": _Status.RUNNING,
    "completed": _Status.SUCCESSFUL,
    "dead": _Status.FAILED,
    "cancelled": _Status.FAILED,
}


@dataclass
class _Payload:
    task: str
    args: list[Any]
    kwargs: dict[str, Any]


class JobqBackend(BaseTaskBackend):
    """`OPTIONS` takes the arguments of `Client` in upper case, plus `DATABASE`.

    `DATABASE` is the alias of the database that contains the queue. With it, tasks are enqueued in that database's
    current transaction. Without it, they are sent to the daemon immediately.
    """

    supports_defer = True
    supports_async_task = True
    supports_get_result = True
    supports_priority = True

    def __init__(self, alias: str, params: dict[str, Any]) -> None:
        super().__init__(alias, params)
        options = dict(self.options)
        self._database: str | None = options.pop("DATABASE", None)
        if unknown := options.keys() - _CLIENT_OPTIONS:
            expected = ", ".join(sorted({"DATABASE", *_CLIENT_OPTIONS}))
            raise ImproperlyConfigured(f"TASKS[{alias!r}] has the unknown option {min(unknown)}: expected {expected}")
        self.client = Client(**{name.lower(): value for name, value in options.items()})

    def enqueue(self, task: base.Task[Any, Any], args: Any, kwargs: Any) -> base.TaskResult[Any]:
        self.validate_task(task)
        # The result normalizes the arguments, and refuses those that Django doesn't allow.
        result = self._new_result(task, "", args, kwargs, timezone.now())
        options = JobOptions(tags={"task": task.module_path})
        if task.priority:
            options["priority"] = int(task.priority)
        if at := task.run_after:
            # With USE_TZ = False, Django's datetimes are naive, and in TIME_ZONE.
            options["at"] = at if timezone.is_aware(at) else timezone.make_aware(at, timezone.get_default_timezone())
        job = self.client.enqueue(
            _TYPE_PREFIX + task.queue_name,
            _Payload(task.module_path, result.args, result.kwargs),
            connection=connections[self._database] if self._database else None,
            **options,
        )
        result = replace(result, id=job.id)
        signals.task_enqueued.send(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> base.TaskResult[Any]:
        """Queries the daemon, so it finds a task only after its transaction has committed."""
        try:
            job = self.client.get(result_id) if result_id else None
        except NotFound:
            job = None
        # The daemon also accepts an abbreviated id.
        if job is None or job.id != result_id or not job.type.startswith(_TYPE_PREFIX):
            raise exceptions.TaskResultDoesNotExist(result_id)
        task = self._task(job.payload["task"], job.type, job.priority)
        attempts = [attempt for attempt in job.raw["attempts_log"] if attempt["outcome"] != "snoozed"]
        workers = [attempt["worker"] or "" for attempt in attempts]
        starts = [datetime.fromisoformat(attempt["started_at"]) for attempt in attempts]
        result = replace(
            self._new_result(task, job.id, job.payload["args"], job.payload["kwargs"], job.created_at),
            status=_STATUSES[job.status],
            started_at=starts[0] if starts else job.started_at,
            last_attempted_at=job.started_at,
            finished_at=job.completed_at,
            errors=[_parse_error(error) for error in _errors(job, attempts)],
            worker_ids=[*workers, job.raw["worker"]] if job.status == "running" else workers,
        )
        return _returning(result, job.result)

    def register(self, worker: Worker, queues: Iterable[str]) -> None:
        """Lets `worker` run the tasks of these queues, in addition to any other handlers that it has."""

        def handle(payload: _Payload, ctx: Context) -> Any:
            return self._run(payload, ctx, worker.name)

        for queue in queues:
            worker.job(_TYPE_PREFIX + queue)(handle)

    def _run(self, payload: _Payload, ctx: Context, worker: str) -> Any:
        task = self._task(payload.task, ctx.job_type)
        now = timezone.now()
        result = replace(
            self._new_result(task, ctx.job_id, payload.args, payload.kwargs, ctx.enqueued_at),
            status=_Status.RUNNING,
            started_at=now,
            last_attempted_at=now,
            # Django derives the number of the attempt from the length of this list.
            worker_ids=[""] * (ctx.attempt - 1) + [worker],
        )
        # As around a request, drop connections that are broken or older than CONN_MAX_AGE.
        close_old_connections()
        try:
            return self._call(result)
        finally:
            close_old_connections()

    def _call(self, result: base.TaskResult[Any]) -> Any:
        signals.task_started.send(type(self), task_result=result)
        context = [base.TaskContext(task_result=result)] if result.task.takes_context else []
        try:
            value = result.task.call(*context, *result.args, **result.kwargs)
            _require_encodable(value)
        except Snooze:
            raise
        except BaseException as error:
            path = f"{type(error).__module__}.{type(error).__qualname__}"
            errors = [base.TaskError(exception_class_path=path, traceback=traceback.format_exc())]
            failed = replace(result, status=_Status.FAILED, finished_at=timezone.now(), errors=errors)
            signals.task_finished.send_robust(type(self), task_result=failed)
            # `get_result` reads the exception's class from the start of the message.
            message = f"{path}: {error}\n{traceback.format_exc()[-_MAX_TRACEBACK:]}"
            if isinstance(error, Fatal):
                raise Fatal(message) from error
            if isinstance(error, RetryAfter):
                raise RetryAfter(message, seconds=error.seconds) from error
            raise Retry(message) from error
        finished = replace(result, status=_Status.SUCCESSFUL, finished_at=timezone.now())
        # A failing receiver must not make a task that has succeeded run again.
        signals.task_finished.send_robust(type(self), task_result=_returning(finished, value))
        return value

    def _task(self, path: str, job_type: str, priority: int | None = None) -> base.Task[Any, Any]:
        task = import_string(path)
        if not isinstance(task, base.Task):
            raise Fatal(f"`{path}` is not a task: only functions that are decorated with `@task` can be run")
        if priority is not None:
            priority = max(base.TASK_MIN_PRIORITY, min(base.TASK_MAX_PRIORITY, priority))
        return task.using(backend=self.alias, queue_name=job_type.removeprefix(_TYPE_PREFIX), priority=priority)

    def _new_result(
        self, task: base.Task[Any, Any], id: str, args: Any, kwargs: Any, enqueued_at: datetime
    ) -> base.TaskResult[Any]:
        return base.TaskResult(
            task=task,
            id=id,
            status=_Status.READY,
            enqueued_at=enqueued_at,
            started_at=None,
            last_attempted_at=None,
            finished_at=None,
            args=args,
            kwargs=kwargs,
            backend=self.alias,
            errors=[],
            worker_ids=[],
        )


def _require_encodable(value: object) -> None:
    try:
        encode(value, "the return value")
    except EncodingError as error:
        raise Fatal(str(error)) from None


def _returning(result: base.TaskResult[Any], value: object) -> base.TaskResult[Any]:
    # The class is frozen, and Django's own backends set this field in the same way.
    object.__setattr__(result, "_return_value", value)
    return result


def _errors(job: Job, attempts: Iterable[Mapping[str, Any]]) -> list[str]:
    errors = [attempt["error"] for attempt in attempts if attempt["error"]]
    return [*errors, job.error or "cancelled"] if job.status == "cancelled" else errors


def _parse_error(text: str) -> base.TaskError:
    """Errors that aren't exceptions of the task, such as timeouts, get the class `JobqError`."""
    match = re.match(r"(\w+(?:\.[\w<>]+)+): ", text)
    return base.TaskError(exception_class_path=match[1] if match else "jobq.JobqError", traceback=text)
