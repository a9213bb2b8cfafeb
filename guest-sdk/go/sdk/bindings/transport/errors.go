//go:build wasip1

package transport

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"

	"plugin.local/jobq"
	"plugin.local/jobq/bindings/hostcall"
	wasi "plugin.local/jobq/bindings/wasi_http_types"
	"plugin.local/jobq/bindings/wasi_io_error"
	. "plugin.local/jobq/bindings/wit/types"
)

// unsupported is the error for a setting that the host can't honour. Another attempt wouldn't help, so it is fatal.
func unsupported(what, remedy string) error {
	message := what + " is not supported: " + remedy
	return &jobq.HTTPError{Kind: jobq.HTTPInvalid, Message: message, Err: errors.ErrUnsupported}
}

// bodyError explains why the body of a response has failed, and takes ownership of failure.
func bodyError(failure *wasi_io_error.Error, origin string) error {
	defer failure.Drop()
	code := hostcall.Receive(func() Option[wasi.ErrorCode] { return wasi.HttpErrorCode(failure) })
	if code.IsNone() || code.Some().Tag() == wasi.ErrorCode_HttpResponseIncomplete {
		return io.ErrUnexpectedEOF
	}
	return hostError(code.Some(), origin)
}

// hostError explains an error code. The error wraps what net/http would return, because retry logic looks for that.
func hostError(code wasi.ErrorCode, origin string) error {
	// In the formats, %[1]s is the origin.
	explain := func(kind jobq.HTTPErrorKind, cause error, format string) error {
		return &jobq.HTTPError{Kind: kind, Message: fmt.Sprintf(format, origin), Err: cause}
	}
	switch code.Tag() {
	case wasi.ErrorCode_HttpRequestDenied:
		return explain(jobq.HTTPDenied, nil, "the request to %[1]s was denied: add %[1]q to `http` under "+
			"`[jobs.TYPE]` in jobq.toml; if it is there, the attempt has reached its limit of 1,000 requests")
	case wasi.ErrorCode_DestinationIpProhibited:
		return explain(jobq.HTTPDenied, nil,
			"%s has only private addresses: add one to `http`, or its name to `private_hosts`, under `[jobs.TYPE]` in jobq.toml")
	case wasi.ErrorCode_HttpRequestUriInvalid, wasi.ErrorCode_HttpRequestUriTooLong:
		return explain(jobq.HTTPInvalid, nil, "the URL for %s is too long or malformed: escape its path and query")
	case wasi.ErrorCode_HttpRequestMethodInvalid:
		return explain(jobq.HTTPInvalid, nil, "jobq doesn't allow the method of the request to %s")
	case wasi.ErrorCode_HttpRequestHeaderSectionSize:
		return explain(jobq.HTTPInvalid, nil, "the headers for %s exceed 64 KiB or 200 lines")
	case wasi.ErrorCode_HttpRequestBodySize:
		return explain(jobq.HTTPTooLarge, nil, "the request to %s is larger than jobq allows: send it in parts")
	case wasi.ErrorCode_HttpResponseBodySize:
		return explain(jobq.HTTPTooLarge, nil,
			"the response from %s is too large: raise `max_response` under `[jobs.TYPE]` in jobq.toml")
	case wasi.ErrorCode_DnsError:
		cause := &net.DNSError{Err: "no such host", Name: hostname(origin), IsNotFound: true}
		return explain(jobq.HTTPConnect, dialError(cause), "failed to resolve %s: no such host")
	case wasi.ErrorCode_DnsTimeout, wasi.ErrorCode_ConnectionTimeout:
		return explain(jobq.HTTPTimedOut, dialError(os.ErrDeadlineExceeded), "failed to connect to %s: i/o timeout")
	case wasi.ErrorCode_ConnectionRefused:
		return explain(jobq.HTTPConnect, dialError(syscall.ECONNREFUSED), "failed to connect to %s: connection refused")
	case wasi.ErrorCode_DestinationUnavailable, wasi.ErrorCode_DestinationIpUnroutable:
		return explain(jobq.HTTPConnect, dialError(syscall.EHOSTUNREACH), "failed to connect to %s: no route to host")
	case wasi.ErrorCode_ConnectionLimitReached:
		return explain(jobq.HTTPConnect, nil, "failed to connect to %s: the attempt has 64 connections open")
	case wasi.ErrorCode_TlsCertificateError:
		cause := &tls.CertificateVerificationError{Err: errors.New("jobq doesn't trust the certificate")}
		return explain(jobq.HTTPTLS, cause, "the certificate of %s is not trusted; the attempt's log has the reason")
	case wasi.ErrorCode_TlsProtocolError:
		return explain(jobq.HTTPTLS, nil, "the TLS handshake with %s failed")
	case wasi.ErrorCode_ConfigurationError:
		return explain(jobq.HTTPTLS, nil, "jobq can't load the certificate authorities to verify %s")
	case wasi.ErrorCode_ConnectionReadTimeout:
		return explain(jobq.HTTPTimedOut, os.ErrDeadlineExceeded, "%s sent nothing in time")
	case wasi.ErrorCode_HttpResponseIncomplete:
		return explain(jobq.HTTPBroken, io.EOF, "%s closed the connection without a response: EOF")
	case wasi.ErrorCode_ConnectionTerminated:
		cause := &net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET}
		return explain(jobq.HTTPBroken, cause, "the connection to %s broke: connection reset by peer")
	case wasi.ErrorCode_HttpResponseHeaderSectionSize:
		return explain(jobq.HTTPBroken, nil, "the headers from %s exceed 64 KiB or 200 lines")
	case wasi.ErrorCode_HttpProtocolError:
		return explain(jobq.HTTPBroken, nil, "%s sent a malformed response")
	default:
		return explain(jobq.HTTPBroken, nil,
			fmt.Sprintf("the request to %%s failed with wasi:http error code %d", code.Tag()))
	}
}

func dialError(cause error) error {
	return &net.OpError{Op: "dial", Net: "tcp", Err: cause}
}

func hostname(origin string) string {
	_, address, _ := strings.Cut(origin, "://")
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}
