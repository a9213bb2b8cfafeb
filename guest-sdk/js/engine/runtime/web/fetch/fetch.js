// `fetch`: default headers, redirects and decoding on top of single exchanges.

import STATUS_TEXTS from '#status-codes'
import { requestMethods } from '#sdk/handler/http-error.js'
import { requireHost } from '../../core/effects.js'
import { throwIfFailed } from '../../core/microtasks.js'
import { Body } from './body.js'
import { contentCodings, decodeContent } from './content-encoding.js'
import { fetchFailed, requestError } from './errors.js'
import { exchange } from './exchange.js'
import { Headers } from './headers.js'
import { BODY } from './message.js'
import { Request } from './request.js'
import { createResponse, NULL_BODY_STATUSES, REDIRECT_STATUSES } from './response.js'

const MAX_REDIRECTS = 20

const DEFAULT_HEADERS = { accept: '*/*', 'accept-encoding': 'gzip, deflate', 'user-agent': 'jobq' }

const BODY_HEADERS = ['content-encoding', 'content-language', 'content-length', 'content-location', 'content-type']
const CREDENTIAL_HEADERS = ['authorization', 'cookie']

export async function fetch(input, init) {
  requireHost('uses the network')
  throwIfFailed()
  const original = new Request(input, init)
  let request = firstRequest(original)
  for (let redirects = 0; ; redirects++) {
    request.signal.throwIfAborted()
    if (!['http:', 'https:'].includes(request.url.protocol)) {
      throw fetchFailed(
        requestError(request, 'invalid', `only http and https are supported, not ${request.url.protocol}`),
      )
    }
    const { status, headers: fields, stream } = await exchange(request)
    const headers = new Headers(fields)
    const isRedirect = REDIRECT_STATUSES.includes(status) && headers.has('location') && original.redirect !== 'manual'
    if (!isRedirect) return toResponse(request, status, headers, stream, redirects > 0)

    discard(stream)
    if (original.redirect === 'error') throw redirectError(request, 'unexpected redirect')
    if (redirects === MAX_REDIRECTS) throw redirectError(request, 'redirect count exceeded')
    request = redirected(request, status, headers.get('location'))
  }
}

function firstRequest({ method, url, headers, signal, [BODY]: content }) {
  const body = content?.take() ?? null
  for (const name in DEFAULT_HEADERS) if (!headers.has(name)) headers.set(name, DEFAULT_HEADERS[name])
  if (body?.length !== undefined) headers.set('content-length', body.length)
  else if (body === null && ['POST', 'PUT', 'PATCH'].includes(method)) headers.set('content-length', 0)
  else if (body === null) headers.delete('content-length')
  return { method, url: new URL(url), headers, body, signal }
}

function redirected(request, status, location) {
  // A header is Latin-1, but servers put UTF-8 in this one.
  const url = URL.parse(location.replace(/[\x80-\xff]/g, escape), request.url.href)
  if (url === null || url.username || url.password) throw redirectError(request, 'the redirect has an invalid location')
  const { method, headers, body } = request
  if (url.origin !== request.url.origin) for (const name of CREDENTIAL_HEADERS) headers.delete(name)
  if (status !== 303 && body !== null && body.replayable === undefined) {
    throw redirectError(request, 'a streamed body cannot be sent again after a redirect')
  }
  const becomesGet = status === 303 ? method !== 'HEAD' : status < 303 && method === 'POST'
  if (!becomesGet) return { ...request, url }
  for (const name of BODY_HEADERS) headers.delete(name)
  return { ...request, url, method: 'GET', body: null }
}

const redirectError = (request, why) => fetchFailed(requestError(request, 'broken', why))

function toResponse(request, status, headers, stream, redirected) {
  let body = null
  if (request.method === 'HEAD' || NULL_BODY_STATUSES.includes(status)) {
    discard(stream)
  } else {
    const codings = contentCodings(headers.get('content-encoding'))
    const length =
      codings.length === 0 && /^\d+$/.test(headers.get('content-length')) ? headers.get('content-length') : undefined
    body = new Body(decodeContent(request, stream, codings), length && Number(length))
  }
  const [url] = request.url.href.split('#', 1)
  const response = createResponse(
    { status, statusText: STATUS_TEXTS[status] ?? '', type: 'basic', url, redirected },
    headers,
    body,
  )
  requestMethods.set(response, request.method)
  return response
}

function discard(stream) {
  // It doesn't matter whether the rest of the body would have arrived.
  stream.cancel().catch(() => {})
}
