"""Turns the error codes of `wasi:http` into the exceptions that a socket would raise, with a remedy."""

import _socket
import errno
import re

from wit_world.imports import wasi_http_types as types

from .tls_errors import SSL_ERROR_SSL, SSLCertVerificationError, SSLError

SETTINGS = "in the job type's settings"


def exception_for(code: types.ErrorCode | None, origin: str) -> OSError:
    """The message names the origin, but never the path, the query or a header, which may contain secrets."""
    match code:
        case types.ErrorCode_HttpRequestDenied():
            remedy = f"add the origin to `http` {SETTINGS}; an attempt may send at most 1,000 requests"
            return PermissionError(errno.EACCES, f"the request to {origin} was denied: {remedy}")
        case types.ErrorCode_DestinationIpProhibited():
            remedy = f"add one to `http`, or the host's name to `private_hosts`, {SETTINGS}"
            return PermissionError(errno.EACCES, f"{origin} has only private addresses: {remedy}")
        case types.ErrorCode_HttpResponseBodySize():
            return OSError(errno.EMSGSIZE, f"the response from {origin} is too large: raise `max_response` {SETTINGS}")
        case types.ErrorCode_HttpRequestBodySize():
            return OSError(errno.EMSGSIZE, f"the request to {origin} is too large: send the data in parts")
        case types.ErrorCode_DnsError() | types.ErrorCode_DnsTimeout() | types.ErrorCode_DestinationNotFound():
            return _socket.gaierror(_socket.EAI_NONAME, f"cannot resolve the name of {origin}")
        case types.ErrorCode_ConnectionRefused():
            return ConnectionRefusedError(errno.ECONNREFUSED, f"Connection refused: {origin}")
        case types.ErrorCode_DestinationIpUnroutable() | types.ErrorCode_DestinationUnavailable():
            return OSError(errno.EHOSTUNREACH, f"{origin} is unreachable")
        case types.ErrorCode_ConnectionTimeout() | types.ErrorCode_ConnectionReadTimeout():
            return TimeoutError(errno.ETIMEDOUT, f"the connection to {origin} timed out")
        case types.ErrorCode_TlsCertificateError():
            reason = f"the host doesn't trust the certificate of {origin}; the attempt's log has the reason"
            return SSLCertVerificationError(SSL_ERROR_SSL, f"[SSL: CERTIFICATE_VERIFY_FAILED] {reason}")
        case types.ErrorCode_TlsProtocolError() | types.ErrorCode_TlsAlertReceived():
            return SSLError(SSL_ERROR_SSL, f"the TLS handshake with {origin} failed")
        case types.ErrorCode_HttpResponseIncomplete() | types.ErrorCode_ConnectionTerminated() | None:
            return ConnectionResetError(errno.ECONNRESET, f"{origin} closed the connection before the response ended")
        case _:
            words = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", type(code).__name__.removeprefix("ErrorCode_")).lower()
            return OSError(errno.EPROTO, f"the request to {origin} failed: {words}")
