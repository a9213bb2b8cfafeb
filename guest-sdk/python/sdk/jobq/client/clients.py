"""The blocking and asyncio clients. Both are thin facades over the modules in `http` and `sql`."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping
from concurrent.futures import Future
from datetime import date
from typing import Any, TypeVar, Unpack, overload

from ..values.duration import Duration
from ..values.encoding import encode
from ..values.job_type import HandlerModule, P, Payload, R, TypeName
from ..values.new_job import JobOptions, NewJob
from ..values.payload import reader, result_type
from ..values.validation import validate
from .deployment import DeployedType, DeployedVersion, Deployment, DeployResult, Language
from .http import deployments, operations, tenants
from .http.background import background
from .http.enqueue_request import Call
from .http.transport import Endpoint, Transport
from .job import Enqueued, Job
from .new_deployment import Secrets, encode_deployment
from .new_signal import JobKey, NewSignal, SentSignal
from .schedule import Schedule, ScheduleOptions, encode_schedule
from .sql import drivers
from .sql.statements import Table
from .tenant import Tenant
from .usage import Usage

T = TypeVar("T")


class BaseClient:
    def __init__(
        self,
        url: str | None = None,
        *,
        token: str | None = None,
        timeout: Duration = 30,
        table: str = "jobs",
        schema: str = "jobq",
    ) -> None:
        """Creates a client without connecting. Raises `ValueError` if an argument is invalid.

        `url` defaults to `JOBQ_URL` or else http://127.0.0.1:7440, and `token` to `JOBQ_TOKEN`. While the daemon is
        unreachable, requests are retried for up to `timeout`; that never enqueues a job twice. `table` and, on
        PostgreSQL, `schema` name the queue for `connection=`, like the settings of the same names in jobq.toml.
        """
        self.endpoint = Endpoint.resolve(url, token, timeout)
        self.url = self.endpoint.url
        self.timeout = self.endpoint.timeout
        self._table = Table(schema, table)

    def _submit(self, call: Call) -> Future[list[Enqueued]]:
        return background().enqueue(self.endpoint, call)

    def _run(self, operation: Callable[..., Awaitable[T]], *args: object) -> Future[T]:
        def run(transport: Transport) -> Awaitable[T]:
            return operation(transport, *args)

        return background().run(self.endpoint, run)


class Client(BaseClient):
    """A blocking client. It can be shared between threads, and used before and after a fork."""

    def enqueue(
        self,
        type: TypeName[P],
        payload: Payload[P] = None,
        *,
        connection: object = None,
        idempotency_key: str | None = None,
        force: bool = False,
        **options: Unpack[JobOptions],
    ) -> Enqueued:
        """Adds a job. The payload defaults to `{}`, and `JobOptions` lists the options.

        `type` is a name, a `JobType`, or the module of a handler. With the last two, the payload is checked.

        With `connection` (sqlite3, psycopg, Django, or a SQLAlchemy `Connection` or `Session`), the job is inserted
        in that connection's current transaction, and no daemon is needed. Otherwise, concurrent calls are batched.

        A repeated call with the same `idempotency_key` adds nothing, even after a crash. `force` accepts a type that
        nothing serves yet. After a `JobqError`, `may_have_been_added` is false if nothing was added.
        """
        job = NewJob(type, payload, ref=None, **options)
        return self._add(Call([job], False, idempotency_key, force), connection)[0]

    def enqueue_many(
        self,
        jobs: Iterable[NewJob],
        *,
        connection: object = None,
        idempotency_key: str | None = None,
        force: bool = False,
    ) -> list[Enqueued]:
        """Adds all jobs or none, and returns the results in the same order. See `enqueue` for the arguments."""
        return self._add(Call(list(jobs), True, idempotency_key, force), connection)

    def send_signal(
        self, job: str | JobKey, name: str, value: object = None, *, connection: object = None
    ) -> SentSignal:
        """Sends a signal to a job. The signal is stored until the handler calls `wait_for_signal`.

        `job` is an id or a `JobKey`. `name` is 1 to 128 bytes, and `value` is up to 256 KiB of JSON. If the job already
        has this signal and value, nothing changes. With `connection`, the signal is part of its current transaction.

        Raises `NotFound`, `JobFinished`, `ConflictingSignal`, `SignalTooLate` or `TooManySignals` if it is rejected.
        """
        return self._deliver(NewSignal(job, name, value), connection)

    def get(self, id: str) -> Job:
        """Returns the current state of a job. Raises `NotFound` if there is no such job."""
        return _result(self._run(operations.get, id))

    def wait(self, id: str, timeout: Duration | None = None) -> Job:
        """Waits until a job has completed, and returns it with its `result`.

        Raises `JobFailed` if it is dead or cancelled, and `WaitTimeout` if it hasn't finished after `timeout`.
        """
        return _result(self._run(operations.wait, id, timeout))

    @overload
    def result(self, handler: HandlerModule[Any, Awaitable[R]], id: str, timeout: Duration | None = None) -> R: ...
    @overload
    def result(self, handler: HandlerModule[Any, R], id: str, timeout: Duration | None = None) -> R: ...
    def result(self, handler: HandlerModule[Any, Any], id: str, timeout: Duration | None = None) -> Any:
        """Like `wait`, but returns only the result, parsed into the type that the handler is annotated to return."""
        return _result_of(handler, self.wait(id, timeout))

    def cancel(self, id: str, *, children: bool = False) -> None:
        """Cancels a job, and tells its handler to stop if it is running. Raises `WrongState` if it has finished.

        `children` also cancels the unfinished jobs that its handler has enqueued but isn't waiting for.
        """
        _result(self._run(operations.cancel, id, children))

    def retry(self, id: str) -> None:
        """Retries a failed, dead or cancelled job now. Raises `WrongState` in any other state."""
        _result(self._run(operations.retry, id))

    def deploy(
        self,
        type: TypeName[Any],
        source: str | bytes,
        *,
        language: Language,
        settings: Mapping[str, Any] | None = None,
        secrets: Secrets | None = None,
        if_match: str | None = None,
        dry_run: bool = False,
        timeout: Duration = deployments.LOAD_TIMEOUT,
    ) -> DeployResult:
        """Deploys a handler with its settings and secrets, and returns once its code has loaded.

        `settings` has the keys of `[jobs.NAME]`, and replaces all previous settings. `secrets` maps each name to its
        value, or to `True` to keep the deployed value; other secrets are removed. Without `secrets`, all are kept.

        With `if_match`, the newest version must have that `digest`. `dry_run` checks and loads the deployment without
        storing it. `timeout` replaces the client's, because compiling can take minutes. If a proxy cuts the request,
        it is repeated.

        Raises `InvalidCode`, `OverCeiling`, `NoSecretKey` or `PreconditionFailed` if the deployment is rejected.
        """
        body = encode_deployment(source, language, settings, secrets)
        return _result(self._run(deployments.deploy, type, body, if_match, dry_run, timeout))

    def get_deployment(self, type: TypeName[Any]) -> Deployment:
        """Returns the newest version of a type, with its `source`. Raises `NotFound` if it isn't deployed."""
        return _result(self._run(deployments.get, type))

    def list_deployments(self) -> list[DeployedType]:
        """Returns the newest version of each deployed type that the token covers, sorted by type."""
        return _result(self._run(deployments.list_types))

    def list_versions(self, type: TypeName[Any]) -> list[DeployedVersion]:
        """Returns the latest ten versions of a type, newest first. Raises `NotFound` if it isn't deployed."""
        return _result(self._run(deployments.list_versions, type))

    def restore_deployment(
        self,
        type: TypeName[Any],
        version: int,
        *,
        if_match: str | None = None,
        timeout: Duration = deployments.LOAD_TIMEOUT,
    ) -> DeployResult:
        """Deploys an earlier version again, with its settings and secrets. See `deploy` for the other arguments."""
        return _result(self._run(deployments.restore, type, version, if_match, timeout))

    def delete_deployment(self, type: TypeName[Any], *, if_match: str | None = None) -> None:
        """Deletes every version of a type, but not its jobs or schedules. Raises `NotFound` if it isn't deployed."""
        _result(self._run(deployments.delete, type, if_match))

    def set_schedule(
        self, name: str, type: TypeName[P], payload: Payload[P] = None, **options: Unpack[ScheduleOptions]
    ) -> Schedule:
        """Adds or replaces a schedule. The payload defaults to `{}`, and `ScheduleOptions` lists the options."""
        body = encode_schedule(type, payload, options)
        return _result(self._run(deployments.set_schedule, name, body))

    def delete_schedule(self, name: str) -> None:
        """Deletes a schedule, but not the jobs that it has enqueued. Raises `NotFound` if there is none."""
        _result(self._run(deployments.delete_schedule, name))

    def set_tenant(self, name: str, *, plan: str | None = None, suspended: bool | None = None) -> Tenant:
        """Creates or changes a tenant. Raises `NotFound` if there is none and `plan` is omitted.

        `name` is 1 to 40 letters, digits, `_` and `-`. `plan` names a `[plans.NAME]` in jobq.toml. While a tenant is
        `suspended`, its enqueues, deployments and new schedules are refused. An omitted argument keeps its value.

        Only the request that creates the tenant returns its `token`. If that response is lost, the retry returns `None`
        instead: call `rotate_tenant_token` to get one.
        """
        return _result(self._run(tenants.set_tenant, name, plan, suspended))

    def get_tenant(self, name: str) -> Tenant:
        """Returns a tenant, without its token. Raises `NotFound` if there is none."""
        return _result(self._run(tenants.get, name))

    def list_tenants(self) -> list[Tenant]:
        """Returns all tenants, sorted by name."""
        return _result(self._run(tenants.list_tenants))

    def rotate_tenant_token(self, name: str) -> Tenant:
        """Revokes a tenant's token, and returns the tenant with a new `token`. The request isn't retried."""
        return _result(self._run(tenants.rotate_token, name))

    def delete_tenant(self, name: str, *, timeout: Duration = tenants.ERASE_TIMEOUT) -> None:
        """Erases a tenant with everything but its usage. Raises `NotFound` if there is none.

        `timeout` replaces the client's, because erasing can take minutes. The request isn't retried.
        """
        _result(self._run(tenants.delete, name, timeout))

    def usage(
        self, *, since: date | str | None = None, until: date | str | None = None, type: TypeName[Any] | None = None
    ) -> list[Usage]:
        """Returns what each job type has consumed on each day, sorted by day and then by type.

        `since` and `until` are days in UTC, and both are included. `until` defaults to today, and `since` to 30 days
        before `until`. `type` can be a pattern, such as `acme.*`.
        """
        return _result(self._run(deployments.usage, since, until, type))

    def request(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        params: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
        timeout: float | None = None,
        repeat: bool = True,
    ) -> Any:
        """Sends a raw HTTP API request, such as `request("GET", "/v1/jobs", params={"status": "dead"})`.

        Returns the parsed JSON response. With `repeat`, the request is sent again if no response arrives.
        """
        return _result(self._run(operations.request, method, path, _body(body), params, headers, timeout, repeat))

    def close(self) -> None:
        """Does nothing: all clients share their connections, which close after five idle seconds."""

    def _add(self, call: Call, connection: object) -> list[Enqueued]:
        if connection is None:
            results = background().direct(self.endpoint.url).try_enqueue(self.endpoint, call)
            return _result(self._submit(call)) if results is None else results
        check_for_sql(call)
        return drivers.run(connection, self._table, lambda sql: sql.enqueue(call.jobs))

    def _deliver(self, signal: NewSignal, connection: object) -> SentSignal:
        if connection is None:
            return _result(self._run(operations.send_signal, signal))
        return drivers.run(connection, self._table, lambda sql: sql.send_signal(signal))


class AsyncClient(BaseClient):
    """A client for asyncio, with the same methods as `Client`. It works with any event loop, and needs no closing.

    Cancelling a call doesn't affect other calls. If its request was already sent, the job may still be added.
    """

    async def enqueue(
        self,
        type: TypeName[P],
        payload: Payload[P] = None,
        *,
        connection: object = None,
        idempotency_key: str | None = None,
        force: bool = False,
        **options: Unpack[JobOptions],
    ) -> Enqueued:
        """See `Client.enqueue`. `connection` is from aiosqlite, psycopg, asyncpg or SQLAlchemy's asyncio extension."""
        job = NewJob(type, payload, ref=None, **options)
        return (await self._add(Call([job], False, idempotency_key, force), connection))[0]

    async def enqueue_many(
        self,
        jobs: Iterable[NewJob],
        *,
        connection: object = None,
        idempotency_key: str | None = None,
        force: bool = False,
    ) -> list[Enqueued]:
        """See `Client.enqueue_many`."""
        return await self._add(Call(list(jobs), True, idempotency_key, force), connection)

    async def send_signal(
        self, job: str | JobKey, name: str, value: object = None, *, connection: object = None
    ) -> SentSignal:
        """See `Client.send_signal`."""
        return await self._deliver(NewSignal(job, name, value), connection)

    async def get(self, id: str) -> Job:
        """See `Client.get`."""
        return await asyncio.wrap_future(self._run(operations.get, id))

    async def wait(self, id: str, timeout: Duration | None = None) -> Job:
        """See `Client.wait`."""
        return await asyncio.wrap_future(self._run(operations.wait, id, timeout))

    @overload
    async def result(
        self, handler: HandlerModule[Any, Awaitable[R]], id: str, timeout: Duration | None = None
    ) -> R: ...
    @overload
    async def result(self, handler: HandlerModule[Any, R], id: str, timeout: Duration | None = None) -> R: ...
    async def result(self, handler: HandlerModule[Any, Any], id: str, timeout: Duration | None = None) -> Any:
        """See `Client.result`."""
        return _result_of(handler, await self.wait(id, timeout))

    async def cancel(self, id: str, *, children: bool = False) -> None:
        """See `Client.cancel`."""
        await asyncio.wrap_future(self._run(operations.cancel, id, children))

    async def retry(self, id: str) -> None:
        """See `Client.retry`."""
        await asyncio.wrap_future(self._run(operations.retry, id))

    async def deploy(
        self,
        type: TypeName[Any],
        source: str | bytes,
        *,
        language: Language,
        settings: Mapping[str, Any] | None = None,
        secrets: Secrets | None = None,
        if_match: str | None = None,
        dry_run: bool = False,
        timeout: Duration = deployments.LOAD_TIMEOUT,
    ) -> DeployResult:
        """See `Client.deploy`."""
        body = encode_deployment(source, language, settings, secrets)
        return await asyncio.wrap_future(self._run(deployments.deploy, type, body, if_match, dry_run, timeout))

    async def get_deployment(self, type: TypeName[Any]) -> Deployment:
        """See `Client.get_deployment`."""
        return await asyncio.wrap_future(self._run(deployments.get, type))

    async def list_deployments(self) -> list[DeployedType]:
        """See `Client.list_deployments`."""
        return await asyncio.wrap_future(self._run(deployments.list_types))

    async def list_versions(self, type: TypeName[Any]) -> list[DeployedVersion]:
        """See `Client.list_versions`."""
        return await asyncio.wrap_future(self._run(deployments.list_versions, type))

    async def restore_deployment(
        self,
        type: TypeName[Any],
        version: int,
        *,
        if_match: str | None = None,
        timeout: Duration = deployments.LOAD_TIMEOUT,
    ) -> DeployResult:
        """See `Client.restore_deployment`."""
        return await asyncio.wrap_future(self._run(deployments.restore, type, version, if_match, timeout))

    async def delete_deployment(self, type: TypeName[Any], *, if_match: str | None = None) -> None:
        """See `Client.delete_deployment`."""
        await asyncio.wrap_future(self._run(deployments.delete, type, if_match))

    async def set_schedule(
        self, name: str, type: TypeName[P], payload: Payload[P] = None, **options: Unpack[ScheduleOptions]
    ) -> Schedule:
        """See `Client.set_schedule`."""
        body = encode_schedule(type, payload, options)
        return await asyncio.wrap_future(self._run(deployments.set_schedule, name, body))

    async def delete_schedule(self, name: str) -> None:
        """See `Client.delete_schedule`."""
        await asyncio.wrap_future(self._run(deployments.delete_schedule, name))

    async def set_tenant(self, name: str, *, plan: str | None = None, suspended: bool | None = None) -> Tenant:
        """See `Client.set_tenant`."""
        return await asyncio.wrap_future(self._run(tenants.set_tenant, name, plan, suspended))

    async def get_tenant(self, name: str) -> Tenant:
        """See `Client.get_tenant`."""
        return await asyncio.wrap_future(self._run(tenants.get, name))

    async def list_tenants(self) -> list[Tenant]:
        """See `Client.list_tenants`."""
        return await asyncio.wrap_future(self._run(tenants.list_tenants))

    async def rotate_tenant_token(self, name: str) -> Tenant:
        """See `Client.rotate_tenant_token`."""
        return await asyncio.wrap_future(self._run(tenants.rotate_token, name))

    async def delete_tenant(self, name: str, *, timeout: Duration = tenants.ERASE_TIMEOUT) -> None:
        """See `Client.delete_tenant`."""
        await asyncio.wrap_future(self._run(tenants.delete, name, timeout))

    async def usage(
        self, *, since: date | str | None = None, until: date | str | None = None, type: TypeName[Any] | None = None
    ) -> list[Usage]:
        """See `Client.usage`."""
        return await asyncio.wrap_future(self._run(deployments.usage, since, until, type))

    async def request(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        params: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
        timeout: float | None = None,
        repeat: bool = True,
    ) -> Any:
        """See `Client.request`."""
        future = self._run(operations.request, method, path, _body(body), params, headers, timeout, repeat)
        return await asyncio.wrap_future(future)

    async def _add(self, call: Call, connection: object) -> list[Enqueued]:
        if connection is None:
            return await asyncio.wrap_future(self._submit(call))
        check_for_sql(call)
        return await drivers.run_async(connection, self._table, lambda sql: sql.enqueue(call.jobs))

    async def _deliver(self, signal: NewSignal, connection: object) -> SentSignal:
        if connection is None:
            return await asyncio.wrap_future(self._run(operations.send_signal, signal))
        return await drivers.run_async(connection, self._table, lambda sql: sql.send_signal(signal))


def check_for_sql(call: Call) -> None:
    if call.idempotency_key is not None:
        raise TypeError("`idempotency_key` needs the daemon: with `connection=`, use `key` and `unique_for` instead")
    validate(call.jobs, by_sql=True)


def _result_of(handler: HandlerModule[Any, Any], job: Job) -> Any:
    return reader(result_type(handler.handle), "result")(job.raw["result"] or "null")


def _body(body: Any) -> bytes | None:
    return None if body is None else encode(body, "body")


def _result(future: Future[T]) -> T:
    try:
        return future.result()
    except BaseException:
        # After a KeyboardInterrupt, the operation would otherwise continue in the background.
        future.cancel()
        raise
