// HTTP requests: shaped like `fetch`, without promises.

import { fatal, retry, retryAfter } from './answers.js'
import { encode, decode } from './utf8.js'

// What an uncaught error of each kind does to the job. Of the kind `status`, that depends on the status.
const ANSWERS = {
  denied: fatal,
  invalid: fatal,
  'too-large': fatal,
  'timed-out': retry,
  connect: retry,
  tls: retry,
  broken: retry,
  json: retry,
}

// The number of characters of a body that an error contains.
const EXCERPT = 200

/** A request that failed, or a response that isn't the expected one. It names the origin, never the path or query. */
export class HttpError extends Error {
  name = 'HttpError'

  constructor(kind, message, details = {}) {
    super(message)
    this.kind = kind
    if (details.status !== undefined) this.status = details.status
    if (details.retryAfter !== undefined) this.retryAfter = details.retryAfter
  }

  answer(text) {
    if (this.kind !== 'status') return ANSWERS[this.kind](text)
    if (![408, 425, 429].includes(this.status) && !(this.status >= 500 && this.status <= 599)) return fatal(text)
    return this.retryAfter === undefined ? retry(text) : retryAfter(text, this.retryAfter)
  }
}

/** Header fields; names ignore case, and the values of a name that is there several times are joined. */
export class Headers {
  #fields = []

  constructor(init = []) {
    const fields = typeof init[Symbol.iterator] === 'function' ? init : Object.entries(init)
    for (const [name, value] of fields) this.append(name, value)
  }

  append(name, value) {
    this.#fields.push([fieldName(name), String(value).trim()])
  }

  set(name, value) {
    this.delete(name)
    this.append(name, value)
  }

  delete(name) {
    this.#fields = this.#fields.filter(([other]) => other !== fieldName(name))
  }

  has(name) {
    return this.#fields.some(([other]) => other === fieldName(name))
  }

  get(name) {
    const values = this.#fields.filter(([other]) => other === fieldName(name)).map(([, value]) => value)
    return values.length === 0 ? null : values.join(', ')
  }

  getSetCookie() {
    return this.#fields.filter(([name]) => name === 'set-cookie').map(([, value]) => value)
  }

  forEach(act) {
    for (const [name, value] of this) act(value, name, this)
  }

  *keys() {
    for (const [name] of this) yield name
  }

  *values() {
    for (const [, value] of this) yield value
  }

  *entries() {
    const names = [...new Set(this.#fields.map(([name]) => name))].sort()
    for (const name of names) {
      if (name === 'set-cookie') yield* this.getSetCookie().map((value) => [name, value])
      else yield [name, this.get(name)]
    }
  }

  [Symbol.iterator]() {
    return this.entries()
  }

  toJSON() {
    return Object.fromEntries(this)
  }
}

const fieldName = (name) => String(name).toLowerCase()

/** A response of any status, with its whole body. */
export class Response {
  #body
  #request

  constructor({ status, headers, body, url }, request) {
    this.status = status
    this.ok = status >= 200 && status < 300
    this.headers = new Headers(headers)
    this.url = url
    this.redirected = url !== request.url
    this.#body = body
    this.#request = request
  }

  /** What `Retry-After` asks for, in milliseconds from now. */
  get retryAfter() {
    return parseRetryAfter(this.headers.get('retry-after'), this.headers.get('date'))
  }

  bytes() {
    return this.#body.slice()
  }

  arrayBuffer() {
    return this.bytes().buffer
  }

  text() {
    return decode(this.#body).replace(/^\ufeff/, '')
  }

  json() {
    try {
      return JSON.parse(this.text())
    } catch (error) {
      throw new HttpError('json', `${name(this.#request)} didn't return the expected JSON: ${error.message}${this.#excerpt()}`)
    }
  }

  /** Returns the response if its status is 200 to 299. Throws an HttpError of the kind `status` otherwise. */
  orThrow() {
    if (this.ok) return this
    const location = this.status >= 300 && this.status < 400 ? this.headers.get('location') : null
    const to = location === null ? '' : `, a redirect to ${location.split(/[?#]/, 1)[0]}`
    throw new HttpError('status', `${name(this.#request)} answered ${this.status}${to}${this.#excerpt()}`, {
      status: this.status,
      retryAfter: this.retryAfter,
    })
  }

  // The start of the body in one line, to append to a message.
  #excerpt() {
    const start = this.#body.subarray(0, 4 * EXCERPT)
    // biome-ignore lint: control characters are what is looked for
    const line = decode(start).replace(/[\s\x00-\x1f\x7f-\x9f]+/g, ' ').trim()
    const chars = [...line]
    if (chars.length === 0) return ''
    if (chars.length <= EXCERPT && start.length === this.#body.length) return `; body: ${line}`
    return `; body starts with: ${chars.slice(0, EXCERPT).join('')}…`
  }
}

/** The functions of `ctx.http`. `send` is that of the contract. */
export function httpClient(send) {
  const fetch = (url, init = {}) => {
    const request = build(String(url), init)
    let response
    try {
      response = send(request)
    } catch (error) {
      throw sendError(request, error)
    }
    const received = new Response(response, request)
    return init.redirect === 'error' && response.status >= 300 && response.status < 400 && received.headers.has('location')
      ? received.orThrow()
      : received
  }
  const method = (name) => (url, init) => fetch(url, { ...init, method: name })
  return {
    fetch,
    get: method('GET'),
    head: method('HEAD'),
    post: method('POST'),
    put: method('PUT'),
    patch: method('PATCH'),
    delete: method('DELETE'),
  }
}

const NORMALIZED = ['DELETE', 'GET', 'HEAD', 'OPTIONS', 'PATCH', 'POST', 'PUT']
const KNOWN = ['method', 'headers', 'body', 'json', 'redirect', 'timeout']

function build(url, init) {
  const given = String(init.method ?? 'GET')
  const method = NORMALIZED.includes(given.toUpperCase()) ? given.toUpperCase() : given
  const invalid = (why) => new HttpError('invalid', `${name({ method, url })}: ${why}`)
  const unknown = Object.keys(init).find((key) => !KNOWN.includes(key))
  if (unknown !== undefined) throw invalid(`\`${unknown}\` is not an option of a request: ${KNOWN.join(', ')}`)
  const headers = new Headers(init.headers)
  const [body, type] = content(init, invalid)
  if (body !== null && (method === 'GET' || method === 'HEAD')) throw invalid(`a ${method} request has no body`)
  if (type !== null && !headers.has('content-type')) headers.set('content-type', type)
  if (!['follow', 'manual', 'error', undefined].includes(init.redirect)) throw invalid('`redirect` is not follow, manual or error')
  if (init.timeout !== undefined && !(init.timeout > 0)) throw invalid('`timeout` is not a positive number of milliseconds')
  return {
    method,
    url,
    headers: [...headers],
    body,
    timeoutMs: init.timeout === undefined ? null : Math.min(Math.ceil(init.timeout), 0xffff_ffff),
    maxRedirects: init.redirect === 'manual' || init.redirect === 'error' ? 0 : null,
  }
}

// The body in bytes and its type, each null if there is none.
function content({ body, json }, invalid) {
  if (json !== undefined) {
    if (body !== undefined && body !== null) throw invalid('it has both `json` and `body`')
    return [encode(JSON.stringify(json)), 'application/json']
  }
  if (body === undefined || body === null) return [null, null]
  if (typeof body === 'string') return [encode(body), 'text/plain;charset=UTF-8']
  if (ArrayBuffer.isView(body)) return [new Uint8Array(body.buffer, body.byteOffset, body.byteLength), null]
  if (body instanceof ArrayBuffer) return [new Uint8Array(body), null]
  if (Object.prototype.toString.call(body) === '[object URLSearchParams]') {
    return [encode(String(body)), 'application/x-www-form-urlencoded;charset=UTF-8']
  }
  throw invalid('`body` is not a string, URLSearchParams, ArrayBuffer or typed array; `json` takes any other value')
}

// The error for what `send` of the contract threw.
function sendError(request, error) {
  const { tag, val } = error.payload ?? {}
  if (tag === undefined) return error
  const why = {
    'timed-out': () => 'no complete response in time',
    'too-large': () => `the body is longer than ${val} bytes`,
    connect: () => `failed to connect: ${val}`,
    tls: () => `TLS failed: ${val}`,
    broken: () => `invalid response: ${val}`,
  }[tag]
  return new HttpError(tag, `${name(request)}: ${why === undefined ? val : why()}`)
}

// Method and origin, such as `POST https://example.com`. Path and query may contain secrets.
function name({ method, url }) {
  const [, scheme, host] = /^([a-z][a-z0-9+.-]*):\/\/(?:[^/?#@]*@)?([^/?#]*)/i.exec(url) ?? []
  return host ? `${method} ${scheme.toLowerCase()}://${host.toLowerCase()}` : method
}

/** Milliseconds of a `Retry-After`: seconds, or a date that is compared with `date`. Undefined if it isn't in the future. */
export function parseRetryAfter(value, date) {
  if (value === null) return undefined
  const isDate = (text) => text !== null && /^[A-Za-z]{3,9},? /.test(text)
  let ms = Number.NaN
  if (/^\d+$/.test(value)) ms = Math.min(Number(value), 0xffff_ffff) * 1000
  else if (isDate(value)) ms = Date.parse(value) - (isDate(date) ? Date.parse(date) : Date.now())
  return ms > 0 ? ms : undefined
}
