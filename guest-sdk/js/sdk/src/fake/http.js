// The `fetch` of a fake host.
// @ts-nocheck

import { readFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { HttpError, requestMethods } from '../handler/http-error.js'

/** Answers requests from the `http` option of `fake`. */
export class FakeHttp {
  requests = []
  /** The error for a request that the test didn't expect. It fails the test even if the handler catches it. */
  unexpected
  #exchanges

  constructor(http = []) {
    const listed = typeof http === 'string' || http instanceof URL ? JSON.parse(readFileSync(http, 'utf8')) : http
    this.#exchanges = typeof listed === 'function' ? [{ respond: listed }] : [...listed]
  }

  unusedResponses() {
    return this.#exchanges.filter(({ respond }) => respond === undefined).length
  }

  async fetch(input, init) {
    const sent = new Request(input, init)
    sent.signal.throwIfAborted()
    const { method, url } = sent
    const request = {
      method,
      url,
      headers: Object.fromEntries(sent.headers),
      body: sent.body ? await sent.text() : undefined,
    }
    this.requests.push(request)
    const { error, respond, response: recorded = {} } = this.#take(request)
    if (error !== undefined) {
      const cause = new HttpError(error, `${method} ${new URL(url).origin}: ${error}, as the test asked for`)
      throw new TypeError('fetch failed', { cause })
    }
    const { body, json, url: finalUrl = url, ...head } = (await respond?.(request)) ?? recorded
    const response = json === undefined ? new Response(body, head) : Response.json(json, head)
    requestMethods.set(response, method)
    return Object.defineProperty(response, 'url', { value: finalUrl })
  }

  #take(request) {
    const index = this.#exchanges.findIndex((exchange) => exchange.respond !== undefined || matches(exchange, request))
    if (index >= 0) return this.#exchanges[index].respond ? this.#exchanges[index] : this.#exchanges.splice(index, 1)[0]
    const left = this.#exchanges.map(({ method = 'GET', url }) => `\n  ${method} ${url}`).join('') || ' none'
    const { method, url, body } = request
    throw (this.unexpected ??= new Error(
      `no response is left for ${method} ${url} with the body ${body}; left:${left}`,
    ))
  }
}

function matches({ method = 'GET', url, headers = {}, json, body }, request) {
  if (method !== request.method || new URL(url).href !== request.url) return false
  if (!Object.entries(headers).every(([name, value]) => request.headers[name.toLowerCase()] === value)) return false
  if (json !== undefined) return request.body !== undefined && isDeepStrictEqual(JSON.parse(request.body), json)
  return body === undefined || body === request.body
}
