// Turns the error codes of wasi:http into errors that name the origin and the remedy.

import { HttpError } from '../../attempt/http-error.js'

/** The `kind` and the explanation of each error code, and the `code` that Node has for it. */
const ERROR_CODES = {
  'HTTP-request-denied': [
    'denied',
    'denied: add the origin to `http` under `[jobs.TYPE]` in jobq.toml. An attempt is also limited to 1,000 requests',
  ],
  'destination-IP-prohibited': [
    'denied',
    'denied: the address is private; add it to `http` under `[jobs.TYPE]` in jobq.toml',
  ],
  'HTTP-request-URI-invalid': ['invalid', 'the URL is invalid'],
  'HTTP-request-method-invalid': ['invalid', 'the method is invalid'],
  'HTTP-request-header-section-size': ['invalid', 'the headers exceed 64 KiB or 200 lines'],
  'HTTP-request-body-size': ['too-large', 'the request body differs from its Content-Length or exceeds 256 MiB'],
  'HTTP-response-body-size': [
    'too-large',
    'the response is too large: raise `max_response` under `[jobs.TYPE]` in jobq.toml',
  ],
  'DNS-error': ['connect', 'the name could not be resolved', 'ENOTFOUND'],
  'DNS-timeout': ['connect', 'resolving the name timed out', 'EAI_AGAIN'],
  'connection-refused': ['connect', 'the connection was refused', 'ECONNREFUSED'],
  'connection-timeout': ['connect', 'connecting timed out', 'ETIMEDOUT'],
  'destination-unavailable': ['connect', 'the host is unreachable', 'EHOSTUNREACH'],
  'destination-IP-unroutable': ['connect', 'the network is unreachable', 'ENETUNREACH'],
  'connection-read-timeout': ['timed-out', 'the server did not respond in time', 'ETIMEDOUT'],
  'TLS-certificate-error': ['tls', "the server's certificate is not trusted; the attempt's log has the reason"],
  'TLS-protocol-error': ['tls', 'the TLS handshake failed'],
  'HTTP-response-incomplete': ['broken', 'the connection closed before the response was complete', 'ECONNRESET'],
  'connection-terminated': ['broken', 'the connection broke', 'ECONNRESET'],
  'HTTP-protocol-error': ['broken', 'the response is malformed'],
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
