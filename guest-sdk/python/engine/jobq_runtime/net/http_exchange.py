"""One request and its response through `wasi:http`, without blocking."""

from contextlib import suppress

from componentize_py_types import Err
from wit_world.imports import outgoing_handler, poll, streams
from wit_world.imports import wasi_http_types as types

from .connection import BUFFER_SIZE
from .handles import Handles, keep_at_exit
from .http_errors import exception_for
from .http_syntax import Headers, Request, unsupported

METHODS = {
    "DELETE": types.Method_Delete(),
    "GET": types.Method_Get(),
    "HEAD": types.Method_Head(),
    "OPTIONS": types.Method_Options(),
    "PATCH": types.Method_Patch(),
    "POST": types.Method_Post(),
    "PUT": types.Method_Put(),
    "TRACE": types.Method_Trace(),
}


class Exchange:
    """Starts a request. Raises OSError, as do the methods, if it fails."""

    def __init__(self, scheme: str, authority: str, request: Request) -> None:
        self._origin = f"{scheme}://{authority}"
        self._handles = Handles()
        outgoing = outgoing_request(scheme, authority, request)
        self.upload = None if request.is_complete else Upload(outgoing.body())
        try:
            self._future = self._handles.add(outgoing_handler.handle(outgoing, None))
        except Err as error:
            self.close()
            raise exception_for(error.value, self._origin) from None
        # Ready when `take_head` or, after it, `read` has something.
        self.readable: poll.Pollable = self._handles.add(self._future.subscribe())

    def take_head(self) -> tuple[int, Headers] | None:
        """Returns the status and the headers, or None if they haven't arrived."""
        if (outcome := self._future.get()) is None:
            return None
        if isinstance(outcome.value, Err):
            raise exception_for(outcome.value.value, self._origin)
        response = self._handles.add(outcome.value.value)
        body = self._handles.add(response.consume())
        self._input = self._handles.add(body.stream())
        self.readable = self._handles.add(self._input.subscribe())
        with response.headers() as headers:
            return response.status(), headers.entries()

    def read(self) -> bytes | None:
        """Returns the bytes of the body that have arrived, or None at its end."""
        try:
            return self._input.read(BUFFER_SIZE)
        except Err as error:
            if isinstance(error.value, streams.StreamError_Closed):
                return None
            with error.value.value as cause:
                raise exception_for(types.http_error_code(cause), self._origin) from None

    def close(self) -> None:
        if self.upload:
            self.upload.close()
        self._handles.close()


class Upload:
    """The body of a request. If the host stops reading it, the rest is discarded, and the response tells why."""

    def __init__(self, body: types.OutgoingBody) -> None:
        self._body: types.OutgoingBody | None = keep_at_exit(body)
        self._handles = Handles()
        self._output = self._handles.add(body.write())
        self.writable: poll.Pollable = self._handles.add(self._output.subscribe())

    def capacity(self) -> int:
        """How many bytes `write` accepts now."""
        try:
            return self._output.check_write() if self._body else BUFFER_SIZE
        except Err as error:
            self._abandon(error.value)
            return BUFFER_SIZE

    def write(self, data: bytes) -> None:
        try:
            if self._body:
                self._output.write(data)
        except Err as error:
            self._abandon(error.value)

    def finish(self) -> None:
        self._handles.close()
        body, self._body = self._body, None
        if body:
            with suppress(Err):
                types.OutgoingBody.finish(body, None)

    def close(self) -> None:
        """Aborts the request unless it is finished."""
        if self._body:
            with self._body:
                self._handles.close()
            self._body = None

    def _abandon(self, error: streams.StreamError) -> None:
        if isinstance(error, streams.StreamError_LastOperationFailed):
            self._handles.add(error.value)
        self.close()


def outgoing_request(scheme: str, authority: str, request: Request) -> types.OutgoingRequest:
    try:
        outgoing = types.OutgoingRequest(types.Fields.from_list(request.end_to_end_headers()))
    except Err:
        raise unsupported("a header is malformed, or is reserved for proxies") from None
    try:
        outgoing.set_method(METHODS.get(request.method) or types.Method_Other(request.method))
        outgoing.set_scheme(types.Scheme_Https() if scheme == "https" else types.Scheme_Http())
        outgoing.set_authority(authority)
        outgoing.set_path_with_query(request.target)
    except Err:
        with outgoing:
            raise unsupported("its URL is malformed; escape special characters with urllib.parse.quote") from None
    return outgoing
