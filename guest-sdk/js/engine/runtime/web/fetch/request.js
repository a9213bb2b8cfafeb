import { Body } from './body.js'
import { Headers, TOKEN } from './headers.js'
import { BODY, Message } from './message.js'

const NORMALIZED_METHODS = ['DELETE', 'GET', 'HEAD', 'OPTIONS', 'POST', 'PUT']
const FORBIDDEN_METHODS = ['CONNECT', 'TRACE', 'TRACK']

/** Options that only matter in a browser, with their defaults. As in Node, they are stored and have no effect. */
const BROWSER_OPTIONS = {
  cache: 'default',
  credentials: 'same-origin',
  keepalive: false,
  mode: 'cors',
  referrer: 'about:client',
  referrerPolicy: '',
}

export class Request extends Message {
  #options

  constructor(input, init) {
    const base = input instanceof Request ? input : undefined
    const option = (name) => (init?.[name] === undefined ? base?.[name] : init[name])
    const url = parseUrl(base?.url ?? input)
    const method = parseMethod(option('method') ?? 'GET')
    const redirect = option('redirect') ?? 'follow'
    if (!['follow', 'manual', 'error'].includes(redirect)) {
      throw new TypeError('`redirect` must be follow, manual or error')
    }
    for (const name of ['dispatcher', 'integrity']) {
      if (init?.[name]) throw new TypeError(`the option \`${name}\` of a request is not available in the sandbox`)
    }

    super(new Headers(option('headers')), requestBody(method, base, init))
    this.#options = { url, method, redirect, signal: option('signal') ?? undefined }
    for (const name in BROWSER_OPTIONS) this.#options[name] = option(name) ?? BROWSER_OPTIONS[name]
  }

  static {
    for (const name of ['url', 'method', 'redirect', ...Object.keys(BROWSER_OPTIONS)]) {
      Object.defineProperty(this.prototype, name, {
        get() {
          return this.#options[name]
        },
      })
    }
  }

  get signal() {
    return (this.#options.signal ??= new AbortController().signal)
  }

  get duplex() {
    return 'half'
  }

  clone() {
    const copy = new Request(this.url, { ...this.#options, headers: this.headers })
    copy[BODY] = this[BODY]?.clone() ?? null
    return copy
  }

  [Symbol.for('nodejs.util.inspect.custom')](_, options, inspect) {
    const { method, url, headers } = this
    return `Request ${inspect({ method, url, headers }, options)}`
  }

  get [Symbol.toStringTag]() {
    return 'Request'
  }
}

function parseUrl(input) {
  const url = URL.parse(`${input}`)
  if (url === null) throw new TypeError('Failed to parse URL: it must be absolute, such as https://example.com/path')
  if (url.username || url.password) throw new TypeError('the URL includes credentials: send them in a header')
  return url.href
}

function parseMethod(method) {
  const upper = String(method).toUpperCase()
  if (!TOKEN.test(upper) || FORBIDDEN_METHODS.includes(upper)) {
    throw new TypeError(`'${method}' HTTP method is unsupported.`)
  }
  return NORMALIZED_METHODS.includes(upper) ? upper : String(method)
}

function requestBody(method, base, init) {
  const given = init?.body ?? null
  if (given === null && !base?.[BODY]) return null
  if (method === 'GET' || method === 'HEAD') throw new TypeError('Request with GET/HEAD method cannot have body.')
  if (given === null) return base[BODY].take()
  const body = Body.from(given)
  if (body.replayable === undefined && init.duplex !== 'half') {
    throw new TypeError("RequestInit: duplex option is required when sending a body. Add `duplex: 'half'`.")
  }
  return body
}
