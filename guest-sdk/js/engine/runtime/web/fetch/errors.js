// Turns the error codes of wasi:http into errors that name the origin and the remedy.

import { HttpError } from '#sdk/handler/http-error.js'

/** The `kind` and the explanation of each error code, and the `code` that Node has for it. */
const ERROR_CODES = {
  HttpRequestDenied: [
    'denied',
    "denied: add the origin to `http` in the job type's settings. An attempt is also limited to 1,000 requests",
  ],
  DestinationIpProhibited: [
    'denied',
    "denied: the address is private; add it to `http`, or its name to `private_hosts`, in the job type's settings",
  ],
  HttpRequestUriInvalid: ['invalid', 'the URL is invalid'],
  HttpRequestMethodInvalid: ['invalid', 'the method is invalid'],
  HttpRequestHeaderSectionSize: ['invalid', 'the headers exceed 64 KiB or 200 lines'],
  HttpRequestBodySize: ['too-large', 'the request body differs from its Content-Length or exceeds 256 MiB'],
  HttpResponseBodySize: ['too-large', "the response is too large: raise `max_response` in the job type's settings"],
  DnsError: ['connect', 'the name could not be resolved', 'ENOTFOUND'],
  DnsTimeout: ['connect', 'resolving the name timed out', 'EAI_AGAIN'],
  ConnectionRefused: ['connect', 'the connection was refused', 'ECONNREFUSED'],
  ConnectionTimeout: ['connect', 'connecting timed out', 'ETIMEDOUT'],
  DestinationUnavailable: ['connect', 'the host is unreachable', 'EHOSTUNREACH'],
  DestinationIpUnroutable: ['connect', 'the network is unreachable', 'ENETUNREACH'],
  ConnectionReadTimeout: ['timed-out', 'the server did not respond in time', 'ETIMEDOUT'],
  TlsCertificateError: ['tls', "the server's certificate is not trusted; the attempt's log has the reason"],
  TlsProtocolError: ['tls', 'the TLS handshake failed'],
  HttpResponseIncomplete: ['broken', 'the connection closed before the response was complete', 'ECONNRESET'],
  ConnectionTerminated: ['broken', 'the connection broke', 'ECONNRESET'],
  HttpProtocolError: ['broken', 'the response is malformed'],
  // These two come from src/native/ instead of wasi:http.
  failed: ['broken', 'the connection broke', 'ECONNRESET'],
  invalid: ['invalid', 'the URL or a header is too long or has an invalid character'],
}

/** An HttpError about a request. */
export const requestError = ({ method, url }, kind, why, code) =>
  new HttpError(kind, `${method} ${url.origin}: ${why}`, code && { code })

/** The HttpError for an `error-code` of wasi:http. */
export const hostError = (request, { tag }) => requestError(request, ...(ERROR_CODES[tag] ?? ['broken', tag]))

/**
 * What `fetch` rejects with. Libraries recognize a network error by Node's message, so the details are in the cause.
 */
export const fetchFailed = (cause) => new TypeError('fetch failed', { cause })

/** What reading a body rejects with. */
export const terminated = (cause) => new TypeError('terminated', { cause })
