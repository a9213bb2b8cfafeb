// The rules of `node:http` for headers.

import { TOKEN } from '../../web/fetch/headers.js'

/** Of these headers, Node keeps only the first: https://nodejs.org/api/http.html#messageheaders */
const SINGLE = new Set([
  'age',
  'authorization',
  'content-length',
  'content-type',
  'etag',
  'expires',
  'from',
  'host',
  'if-modified-since',
  'if-unmodified-since',
  'last-modified',
  'location',
  'max-forwards',
  'proxy-authorization',
  'referer',
  'retry-after',
  'server',
  'user-agent',
])

const invalid = (code, message) => Object.assign(new TypeError(message), { code })

export function validateHeaderName(name) {
  if (typeof name !== 'string' || !TOKEN.test(name)) {
    throw invalid('ERR_INVALID_HTTP_TOKEN', `Header name must be a valid HTTP token ["${name}"]`)
  }
}

export function validateHeaderValue(name, value) {
  if (value === undefined) throw invalid('ERR_HTTP_INVALID_HEADER_VALUE', `Invalid value "undefined" for header "${name}"`)
  if (/[^\t\x20-\x7e\x80-\xff]/.test(value)) {
    throw invalid('ERR_INVALID_CHAR', `Invalid character in header content ["${name}"]`)
  }
}

export function checkHeader(name, value) {
  validateHeaderName(name)
  validateHeaderValue(name, value)
}

/** Turns the `[name, value]` pairs of a response into its `headers`. */
export function combineHeaders(pairs) {
  const headers = new Map()
  for (const [name, value] of pairs) {
    const earlier = headers.get(name)
    if (name === 'set-cookie') headers.set(name, [...(earlier ?? []), value])
    else if (earlier === undefined) headers.set(name, value)
    else if (!SINGLE.has(name)) headers.set(name, `${earlier}${name === 'cookie' ? '; ' : ', '}${value}`)
  }
  return Object.fromEntries(headers)
}
