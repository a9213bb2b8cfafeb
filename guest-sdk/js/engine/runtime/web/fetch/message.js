import { Blob, FormData } from '../blob.js'

/** The key of a message's `Body`, which is null if it has none. */
export const BODY = Symbol('body')

/** What `Request` and `Response` share: headers, and the ways to read a body. */
export class Message {
  #headers

  constructor(headers, body) {
    if (body?.type !== undefined && !headers.has('content-type')) headers.set('content-type', body.type)
    this.#headers = headers
    this[BODY] = body
  }

  get headers() {
    return this.#headers
  }

  get body() {
    return this[BODY]?.stream ?? null
  }

  get bodyUsed() {
    return this[BODY]?.isUsed ?? false
  }

  async bytes() {
    return this[BODY]?.bytes() ?? new Uint8Array()
  }

  async arrayBuffer() {
    return (await this.bytes()).buffer
  }

  async text() {
    return new TextDecoder().decode(await this.bytes())
  }

  async json() {
    return JSON.parse(await this.text())
  }

  async blob() {
    return new Blob([await this.bytes()], { type: this.#mediaType() })
  }

  async formData() {
    if (!this.#mediaType().startsWith('application/x-www-form-urlencoded')) {
      throw new TypeError('formData() can only parse application/x-www-form-urlencoded: use a package for multipart')
    }
    const form = new FormData()
    for (const [name, value] of new URLSearchParams(await this.text())) form.append(name, value)
    return form
  }

  #mediaType() {
    return (
      this.#headers
        .get('content-type')
        ?.toLowerCase()
        .replace(/\s*;\s*/g, ';') ?? ''
    )
  }
}
