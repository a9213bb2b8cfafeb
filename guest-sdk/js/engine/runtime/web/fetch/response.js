import { Body } from './body.js'
import { Headers } from './headers.js'
import { BODY, Message } from './message.js'

export const NULL_BODY_STATUSES = [204, 205, 304]
export const REDIRECT_STATUSES = [301, 302, 303, 307, 308]

/** Creates a response without the constructor's checks, from `{ status, statusText, type, url, redirected }`. */
export let createResponse

export class Response extends Message {
  #fields

  constructor(body = null, init) {
    const { status = 200, statusText = '', headers } = init ?? {}
    if (!(status >= 200 && status <= 599)) throw new RangeError('the status must be in the range of 200 to 599')
    if (body !== null && NULL_BODY_STATUSES.includes(status)) throw new TypeError(`status ${status} cannot have a body`)
    super(new Headers(headers), body === null ? null : Body.from(body))
    this.#fields = { status: Number(status), statusText, type: 'default', url: '', redirected: false }
  }

  static {
    createResponse = (fields, headers, body) => {
      const response = new Response(null, { headers })
      Object.assign(response.#fields, fields)
      response[BODY] = body
      return response
    }
    for (const name of ['status', 'statusText', 'type', 'url', 'redirected']) {
      Object.defineProperty(this.prototype, name, {
        get() {
          return this.#fields[name]
        },
      })
    }
  }

  static error() {
    return createResponse({ status: 0, type: 'error' }, undefined, null)
  }

  static json(value, init) {
    const json = JSON.stringify(value)
    if (json === undefined) throw new TypeError('Value is not JSON serializable')
    const headers = new Headers(init?.headers)
    if (!headers.has('content-type')) headers.set('content-type', 'application/json')
    return new Response(json, { ...init, headers })
  }

  static redirect(url, status = 302) {
    if (!REDIRECT_STATUSES.includes(status)) throw new RangeError(`Invalid status code ${status}`)
    return new Response(null, { status, headers: { location: new URL(url).href } })
  }

  get ok() {
    return this.status >= 200 && this.status <= 299
  }

  clone() {
    return createResponse(this.#fields, this.headers, this[BODY]?.clone() ?? null)
  }

  [Symbol.for('nodejs.util.inspect.custom')](_, options, inspect) {
    const { status, statusText, headers, url } = this
    return `Response ${inspect({ status, statusText, headers, url }, options)}`
  }

  get [Symbol.toStringTag]() {
    return 'Response'
  }
}
