// What a failed request or an unsuccessful response does to the job.

import { fatal, retry, retryAfter } from './answers.js'

/** The kinds of errors that another attempt wouldn't fix. */
const PERMANENT_KINDS = ['denied', 'invalid', 'too-large']

/** The client errors that another attempt may fix. */
const TRANSIENT_STATUSES = [408, 425, 429]

/** The number of characters of a body that an error quotes. */
const EXCERPT = 200

/** The method of the request that each response of `fetch` answers. */
export const requestMethods = new WeakMap()

/** A failed request or an unsuccessful response. It names the origin, never the path or query, which may be secret. */
export class HttpError extends Error {
  name = 'HttpError'

  constructor(kind, message, details) {
    super(message)
    Object.assign(this, { kind }, details)
  }

  answer(text) {
    if (this.kind !== 'status') return PERMANENT_KINDS.includes(this.kind) ? fatal(text) : retry(text)
    if (this.status < 500 && !TRANSIENT_STATUSES.includes(this.status)) return fatal(text)
    return this.retryAfter === undefined ? retry(text) : retryAfter(text, this.retryAfter)
  }
}

/** Resolves to a response, or the promise of one, if its status is 200 to 299. Rejects with an HttpError otherwise. */
export async function ensureOk(pending) {
  const response = await pending
  if (response.ok) return response
  const { status, headers, url } = response
  const server = `${requestMethods.get(response) ?? ''} ${url ? new URL(url).origin : 'the server'}`.trim()
  const delay = parseRetryAfter(headers.get('retry-after'), headers.get('date'))
  const message = `${server} answered ${status}${await excerpt(response)}`
  throw new HttpError('status', message, delay === undefined ? { status } : { status, retryAfter: delay })
}

/** The start of the body in one line, to append to a message. */
async function excerpt({ body }) {
  if (body === null || body.locked) return ''
  const decoder = new TextDecoder()
  let text = ''
  try {
    for await (const chunk of body) {
      text += decoder.decode(chunk.subarray(0, 8 * EXCERPT), { stream: true })
      if (text.length > EXCERPT) break
    }
  } catch {
    // The status matters more than why its body is incomplete.
  }
  const line = text.replace(/[\s\p{Cc}]+/gu, ' ').trim()
  if (text.length > EXCERPT) return `; body starts with: ${line.slice(0, EXCERPT)}…`
  return line === '' ? '' : `; body: ${line}`
}

/**
 * Milliseconds of a `Retry-After`: seconds, or a date that is compared with `date`. Undefined if it isn't in the
 * future.
 */
function parseRetryAfter(value, date) {
  if (value === null) return undefined
  const isDate = (text) => text !== null && /^[A-Za-z]{3,9},? /.test(text)
  let ms = Number.NaN
  if (/^\d+$/.test(value)) ms = Math.min(Number(value), 0xffff_ffff) * 1000
  else if (isDate(value)) ms = Date.parse(value) - (isDate(date) ? Date.parse(date) : Date.now())
  return ms > 0 ? ms : undefined
}
